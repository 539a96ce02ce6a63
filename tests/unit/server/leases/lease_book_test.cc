// SPDX-License-Identifier: Apache-2.0

#include "server/leases/lease_book.h"

#include "gtest/gtest.h"

namespace server {
namespace {

using std::chrono::seconds;

// Tests of other things than outages let hours pass without a round.
constexpr LeaseTiming kNoOutages = {.pulse = std::chrono::hours(1000), .grace_min = {}};

base::TimePoint At(int64_t second) { return base::TimePoint(seconds(1000 + second)); }

store::LeaseChange Granted(int64_t lease, int64_t ttl) { return {lease, true, ttl}; }

int64_t DeadlineOf(const LeaseBook& book, int64_t lease) {
  return std::chrono::duration_cast<seconds>(book.Find(lease)->Deadline() - At(0)).count();
}

TEST(LeaseBookTest, ALeaseLastsFromItsGrantAndFromEachRenewal) {
  LeaseBook book{kNoOutages};
  book.Load({}, At(0));
  book.Apply(Granted(7, 10), At(1));
  EXPECT_EQ(DeadlineOf(book, 7), 11);
  EXPECT_TRUE(book.Note(7, At(5)));
  EXPECT_EQ(DeadlineOf(book, 7), 15);
  EXPECT_TRUE(book.Note(7, At(3))) << "a late renewal does not shorten the lease";
  EXPECT_EQ(DeadlineOf(book, 7), 15);
  EXPECT_FALSE(book.Note(8, At(5)));
  book.Apply({7, false, 0}, At(6));
  EXPECT_EQ(book.Find(7), nullptr);
}

TEST(LeaseBookTest, AfterABootRenewalsAreAssumedUntilALeaderSendsThem) {
  LeaseBook book{kNoOutages};
  book.Load({{7, 10}, {8, 10}}, At(100));
  EXPECT_TRUE(book.forgetful());
  EXPECT_EQ(DeadlineOf(book, 7), 110);
  ASSERT_TRUE(book.Note(8, At(102)));

  LeaseBook leader{kNoOutages};
  leader.Load({}, At(0));
  leader.Apply(Granted(7, 10), At(96));
  leader.Apply(Granted(8, 10), At(97));
  book.Adopt(leader.Renewals(At(103)), At(104));
  EXPECT_FALSE(book.forgetful());
  EXPECT_EQ(DeadlineOf(book, 7), 107)
      << "the renewal was 7 s old at 103, and the member learned of it at 104";
  EXPECT_EQ(DeadlineOf(book, 8), 112) << "a renewal that the member has noted itself is kept";
}

TEST(LeaseBookTest, ANewLeaderUsesTheLatestRenewalOfAnyMember) {
  LeaseBook early{kNoOutages};
  early.Load({{7, 10}, {8, 10}}, At(0));
  LeaseBook late = early;
  ASSERT_TRUE(late.Note(7, At(6)));
  const auto early_told = early.Renewals(At(9));
  const auto late_told = late.Renewals(At(9));

  LeaseBook leader{kNoOutages};
  leader.Load({{7, 10}, {8, 10}, {9, 10}}, At(5));
  LeaseBook counted = leader;
  leader.Settle({{&early_told, At(9)}, {&late_told, At(9)}}, /*own_counts=*/false);
  EXPECT_FALSE(leader.forgetful());
  EXPECT_EQ(DeadlineOf(leader, 7), 16);
  EXPECT_EQ(DeadlineOf(leader, 8), 10) << "the renewals that it assumed at its boot do not count";
  EXPECT_EQ(DeadlineOf(leader, 9), 15) << "no member knows a renewal, so the lease is new";
  counted.Settle({{&early_told, At(9)}}, /*own_counts=*/true);
  EXPECT_EQ(DeadlineOf(counted, 7), 15);
}

TEST(LeaseBookTest, DueLeasesAreTakenOnceInOrderAndNotRenewed) {
  LeaseBook book{kNoOutages};
  book.Load({{1, 10}, {2, 20}, {3, 30}}, At(0));
  EXPECT_EQ(book.next_due(), base::kForever) << "deadlines are not watched yet";
  book.WatchDeadlines();
  EXPECT_EQ(book.next_due(), At(10));
  ASSERT_TRUE(book.Note(1, At(9)));
  EXPECT_TRUE(book.TakeDue(At(10), 9).empty()) << "lease 1 was renewed";
  EXPECT_EQ(book.next_due(), At(19));
  EXPECT_EQ(book.TakeDue(At(40), 2), (std::vector<int64_t>{1, 2}));
  EXPECT_FALSE(book.Note(1, At(40)));
  EXPECT_TRUE(book.Note(3, At(40)));
  EXPECT_TRUE(book.TakeDue(At(40), 9).empty());
  book.IgnoreDeadlines();
  EXPECT_TRUE(book.Note(1, At(41))) << "now another leader decides whether the lease expires";
  book.WatchDeadlines();
  EXPECT_EQ(book.TakeDue(At(50), 9), (std::vector<int64_t>{2}));
}

TEST(LeaseBookTest, RevokedAndNewLeasesHaveNoOldDeadline) {
  LeaseBook book{kNoOutages};
  book.Load({}, At(0));
  book.WatchDeadlines();
  for (int i = 0; i < 1000; ++i) {
    book.Apply(Granted(7, 1'000'000), At(i));
    book.Apply({7, false, 0}, At(i));
  }
  EXPECT_EQ(book.next_due(), base::kForever) << "revoked leases use no memory";
  book.Apply(Granted(7, 5), At(0));
  book.Apply({7, false, 0}, At(1));
  book.Apply(Granted(7, 50), At(1));
  EXPECT_TRUE(book.TakeDue(At(40), 9).empty());
  EXPECT_EQ(book.TakeDue(At(51), 9), (std::vector<int64_t>{7}));
}

TEST(LeaseBookTest, RenewalsInTheFileCountForTheFirstLeaseOfAnId) {
  LeaseBook book{kNoOutages};
  book.Load({{7, 10}, {8, 10}}, At(100), {{7, seconds(4)}, {9, seconds(6)}});
  EXPECT_EQ(DeadlineOf(book, 7), 106);
  EXPECT_EQ(DeadlineOf(book, 8), 110) << "the file has no renewal of lease 8";
  EXPECT_TRUE(book.remembers()) << "the log may still grant lease 9";
  book.Apply(Granted(9, 10), At(101));
  EXPECT_EQ(DeadlineOf(book, 9), 105);
  EXPECT_FALSE(book.remembers());
  for (const int64_t id : {7, 9}) {
    book.Apply({id, false, 0}, At(102));
    book.Apply(Granted(id, 10), At(102));
    EXPECT_EQ(DeadlineOf(book, id), 112) << "this is a new lease with the same id";
  }
}

TEST(LeaseBookTest, TheFileListsLeasesThatAreNotRenewed) {
  LeaseBook book{kNoOutages};
  book.Load({{1, 60}, {2, 60}, {3, 60}, {4, store::kLeaseTtlMax}}, At(0));
  ASSERT_TRUE(book.Note(2, At(5)));
  LeaseBook::Filing filing{.replaces_file = true, .adds_quiet = true, .quiet_after = seconds(1)};
  LeaseBook::News news = book.TakeNews(At(10), filing);
  EXPECT_EQ(news.record.leases_size(), 2)
      << "leases 1 and 3: lease 2 is renewed, and lease 4 never expires";
  book.Filed(news);
  filing.replaces_file = false;
  news = book.TakeNews(At(12), filing);
  EXPECT_TRUE(news.needed) << "the ages in the file are outdated";
  EXPECT_EQ(news.record.leases_size() + news.record.dropped_size(), 0);
  book.Filed(news);
  ASSERT_TRUE(book.Note(1, At(13)));
  book.Apply({3, false, 0}, At(13));
  EXPECT_FALSE(book.FiledInTime(1));
  EXPECT_TRUE(book.FiledInTime(2));
  news = book.TakeNews(At(13), filing);
  EXPECT_EQ(news.record.dropped_size(), 2);
  EXPECT_FALSE(book.FiledInTime(1)) << "the record is not on the disk yet";
  book.Filed(news);
  EXPECT_TRUE(book.FiledInTime(1));
  EXPECT_FALSE(book.TakeNews(At(20), filing).needed) << "the file lists no leases";
  filing.spares_kept_alive = false;
  EXPECT_EQ(book.TakeNews(At(20), filing).record.leases_size(), 2);
}

TEST(LeaseBookTest, TheLongestTtlsDoNotOverflow) {
  LeaseBook book{kNoOutages};
  book.Load({{1, store::kLeaseTtlMax}, {2, int64_t{1} << 31}}, At(0));
  book.WatchDeadlines();
  EXPECT_EQ(book.Find(1)->Deadline(), base::kForever);
  EXPECT_GT(book.Find(2)->Deadline(), At(0));
  EXPECT_TRUE(book.TakeDue(At(1'000'000), 9).empty());
  datum::peer::LeaseTable wild;
  wild.add_leases(2);
  wild.add_ages_us(UINT64_MAX);
  wild.add_leases(1);
  book.Adopt(wild, At(5));
  EXPECT_LT(book.Find(2)->renewed_at(), At(0));
}

// Returns a follower that has taken part in a round each second, from 0 to 4.
LeaseBook Follower(bool leader_pulses) {
  LeaseBook book({.pulse = leader_pulses ? seconds(1) : LeaseTiming().pulse});
  book.Load({{7, 10}}, At(0));
  book.Adopt({}, At(0));
  datum::peer::LeaseRoundRequest round;
  round.set_pulses(leader_pulses);
  for (int second = 0; second <= 4; ++second) book.Answer(round, At(second));
  return book;
}

TEST(LeaseBookTest, ThePausesOfALeaderOfAnEarlierReleaseAreNoOutages) {
  const LeaseBook book = Follower(/*leader_pulses=*/false);
  EXPECT_FALSE(book.saw_outage());
  EXPECT_EQ(book.Find(7)->Deadline(), At(10));
}

TEST(LeaseBookTest, NeitherANewLeaderNorTheFileCountsAnOutage) {
  LeaseBook book = Follower(/*leader_pulses=*/true);
  datum::peer::LeaseRoundRequest gathering;
  gathering.set_tell(true);
  EXPECT_EQ(book.Answer(gathering, At(60)).known().ages_us(0), 4'000'000u);
  EXPECT_EQ(book.TakeNews(At(61), {.replaces_file = true}).record.ages_us(0), 4'000'000u);
}

TEST(LeaseBookTest, TheLeaderCorrectsAMemberThatTookItsAbsenceForAnOutage) {
  LeaseBook book = Follower(/*leader_pulses=*/true);
  datum::peer::LeaseRoundRequest round;
  round.set_book_id(book.Answer(round, At(4)).book_id());
  round.mutable_whole()->add_leases(7);
  round.mutable_whole()->add_ages_us(9'000'000);
  const datum::peer::LeaseRoundResponse back = book.Answer(round, At(9));
  EXPECT_TRUE(back.forgetful());
  EXPECT_EQ(book.Find(7)->Deadline(), At(15));
  round.set_book_id(back.book_id());
  EXPECT_FALSE(book.Answer(round, At(9)).forgetful());
  EXPECT_EQ(book.Find(7)->Deadline(), At(10));
}

}  // namespace
}  // namespace server
