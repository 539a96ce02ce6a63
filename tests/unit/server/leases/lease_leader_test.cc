// SPDX-License-Identifier: Apache-2.0

#include "server/leases/lease_leader.h"

#include "gtest/gtest.h"
#include "server/replica/errors.h"

namespace server {
namespace {

using datum::peer::LeaseRoundResponse;
using std::chrono::milliseconds;
using std::chrono::seconds;

// Tests of other things than outages let hours pass without a round.
constexpr LeaseTiming kNoOutages = {.pulse = std::chrono::hours(1000), .grace_min = {}};

constexpr raft::NodeId kSelf{1};
constexpr raft::NodeId kSecond{2};
constexpr raft::NodeId kThird{3};
const std::set<raft::NodeId> kThree = {kSelf, kSecond, kThird};

class LeaseLeaderTest : public testing::Test {
 protected:
  LeaseLeaderTest() : leader_({.self = kSelf, .cluster_id = 9, .expiries_max = 3}, &book_) {
    book_.Load({{7, 10}, {8, 20}}, now_);
  }

  LeaseLeader::Effects Advance() {
    LeaseLeader::Effects effects;
    leader_.Advance(now_, &effects);
    for (auto& [renewal, ttl] : effects.answered) renewal.done(ttl);
    return effects;
  }
  void Wait(base::Duration duration) { now_ += duration; }

  // Answers a question like a member with this book.
  void Note(const LeaseLeader::Question& question, LeaseBook* book = nullptr) {
    LeaseRoundResponse response;
    response.set_outcome(LeaseRoundResponse::NOTED);
    if (book != nullptr) {
      response.set_forgetful(book->forgetful());
      response.set_book_id(77);
      if (question.request.tell()) *response.mutable_known() = book->Renewals(now_);
    }
    leader_.OnAnswer(question.to, raft::Term(question.request.term()), question.number, response,
                     now_);
  }
  void Say(const LeaseLeader::Question& question, LeaseRoundResponse::Outcome outcome) {
    LeaseRoundResponse response;
    response.set_outcome(outcome);
    leader_.OnAnswer(question.to, raft::Term(question.request.term()), question.number, response,
                     now_);
  }
  // Leads in `term`, and knows all renewals.
  void Serve(uint64_t term) {
    leader_.Lead(raft::Term(term), kThree, now_);
    for (const auto& question : Advance().questions) Note(question);
    Advance();
    ASSERT_TRUE(leader_.serves());
  }
  void KeepAlive(int64_t lease, bool checked_again = false) {
    leader_.Add({.lease = lease,
                 .deadline = now_ + seconds(5),
                 .checked_again = checked_again,
                 .done = [this, lease](absl::StatusOr<int64_t> ttl) {
                   answers_.push_back({lease, std::move(ttl)});
                 }});
  }

  base::TimePoint now_{std::chrono::hours(1)};
  LeaseBook book_{kNoOutages};
  LeaseLeader leader_;
  std::vector<std::pair<int64_t, absl::StatusOr<int64_t>>> answers_;
};

TEST_F(LeaseLeaderTest, ARenewalIsAnsweredOnceAQuorumHasNotedIt) {
  Serve(4);
  KeepAlive(7);
  KeepAlive(8);
  Wait(seconds(1));
  const auto effects = Advance();
  ASSERT_EQ(effects.questions.size(), 2u);
  EXPECT_EQ(effects.questions[0].request.renewed_size(), 2);
  EXPECT_EQ(effects.questions[0].request.term(), 4u);
  EXPECT_EQ(effects.questions[0].request.cluster_id(), 9u);
  EXPECT_EQ(effects.questions[0].request.to(), effects.questions[0].to.value());
  EXPECT_TRUE(answers_.empty()) << "the leader alone is not a quorum";
  Note(effects.questions[1]);
  Advance();
  ASSERT_EQ(answers_.size(), 2u);
  EXPECT_EQ(answers_[0].second.value(), 10);
  EXPECT_EQ(answers_[1].second.value(), 20);
}

TEST_F(LeaseLeaderTest, TheNoteOfAForwarderCountsOnlyForAVoterOfThisTerm) {
  Serve(4);
  std::vector<uint64_t> answered;
  for (const auto& [member, term] : {std::pair(2U, 4U), {3, 3}, {9, 4}}) {
    leader_.Add({.lease = 7,
                 .deadline = now_ + seconds(5),
                 .noted_by = raft::NodeId(member),
                 .noted_in = raft::Term(term),
                 .done = [&answered, id = member](const auto&) { answered.push_back(id); }});
  }
  EXPECT_EQ(Advance().questions.at(0).request.renewed_size(), 3) << "the round tells of all";
  EXPECT_EQ(answered, std::vector<uint64_t>{2});
}

TEST_F(LeaseLeaderTest, ARefusalDoesNotCountAndTheMemberIsAskedAgain) {
  Serve(4);
  KeepAlive(7);
  auto effects = Advance();
  ASSERT_EQ(effects.questions.size(), 2u);
  Say(effects.questions[0], LeaseRoundResponse::REFUSED);
  Say(effects.questions[1], LeaseRoundResponse::NOT_YET);
  EXPECT_TRUE(Advance().questions.empty());
  EXPECT_TRUE(answers_.empty());
  EXPECT_EQ(leader_.next_due(), now_ + milliseconds(20));
  Wait(milliseconds(20));
  effects = Advance();
  ASSERT_EQ(effects.questions.size(), 2u);
  Note(effects.questions[0]);
  Advance();
  EXPECT_EQ(answers_.size(), 1u);
}

TEST_F(LeaseLeaderTest, AnAnswerOfAnotherRoundOrTermIsIgnored) {
  Serve(4);
  KeepAlive(7);
  const auto first = Advance();
  Note(first.questions[0]);
  Advance();
  ASSERT_EQ(answers_.size(), 1u);
  KeepAlive(8);
  const auto second = Advance();
  Note(first.questions[1]);
  Advance();
  EXPECT_EQ(answers_.size(), 1u) << "this member has noted only the first renewal";
  ASSERT_FALSE(second.questions.empty());
  auto other_term = second.questions[0];
  other_term.request.set_term(3);
  Note(other_term);
  Advance();
  EXPECT_EQ(answers_.size(), 1u);
  Note(second.questions[0]);
  Advance();
  EXPECT_EQ(answers_.size(), 2u);
}

TEST_F(LeaseLeaderTest, AnAnswerWithoutARoundDoesNotCount) {
  Serve(4);
  Wait(seconds(1));
  const auto look = Advance();
  ASSERT_EQ(look.questions.size(), 2u);
  EXPECT_EQ(look.questions[0].request.renewed_size(), 0);
  KeepAlive(7);
  Advance();
  Note(look.questions[0]);
  Note(look.questions[1]);
  Advance();
  EXPECT_TRUE(answers_.empty());
}

TEST_F(LeaseLeaderTest, ANewLeaderExpiresNothingBeforeAQuorumHasAnswered) {
  Wait(seconds(30));
  LeaseBook other = book_;
  ASSERT_TRUE(other.Note(7, now_ - seconds(2)));
  leader_.Lead(raft::Term(5), kThree, now_);
  KeepAlive(8);
  auto effects = Advance();
  ASSERT_EQ(effects.questions.size(), 2u);
  EXPECT_TRUE(effects.questions[0].request.tell());
  EXPECT_TRUE(effects.expire.empty());
  Note(effects.questions[0], &other);
  EXPECT_FALSE(leader_.serves());
  effects = Advance();
  EXPECT_TRUE(effects.expire.empty()) << "the leader waits a short time for the third member";
  Wait(milliseconds(200));
  EXPECT_EQ(leader_.next_due(), now_);
  effects = Advance();
  EXPECT_TRUE(leader_.serves());
  EXPECT_EQ(effects.expire, (std::vector<int64_t>{8})) << "7 was renewed 2 s ago";
  Wait(seconds(8));
  EXPECT_EQ(Advance().expire, (std::vector<int64_t>{7}));
}

TEST_F(LeaseLeaderTest, ForgetfulMembersAreNotCountedIfTheOthersAreAQuorum) {
  LeaseBook second = book_;
  second.Adopt({}, now_);
  LeaseBook third = second;
  Wait(seconds(4));
  // This leader has restarted. So it assumes that all leases were renewed now.
  book_.Load({{7, 10}, {8, 20}}, now_);
  leader_.Lead(raft::Term(5), kThree, now_);
  for (const auto& question : Advance().questions) {
    Note(question, question.to == kSecond ? &second : &third);
  }
  Advance();
  ASSERT_TRUE(leader_.serves());
  EXPECT_EQ(book_.Find(7)->Deadline(), now_ + seconds(6));

  third.Load({{7, 10}, {8, 20}}, now_);
  KeepAlive(7);
  for (const auto& question : Advance().questions) {
    Note(question, question.to == kSecond ? &second : &third);
  }
  const auto effects = Advance();
  ASSERT_EQ(effects.questions.size(), 1u) << "the forgetful third member gets the renewals at once";
  EXPECT_EQ(effects.questions[0].to, kThird);
  EXPECT_EQ(effects.questions[0].request.whole().leases_size(), 2);
  EXPECT_EQ(effects.questions[0].request.book_id(), 77u);
}

TEST_F(LeaseLeaderTest, AfterAnOutageARestartedMemberIsStillNotCounted) {
  LeaseBook follower({.pulse = seconds(4)});
  follower.Load({{7, 10}}, now_);
  follower.Adopt({}, now_);
  Wait(seconds(4));
  follower.NoteRound(now_, milliseconds(100));
  Wait(seconds(60));
  book_.Load({{7, 10}}, now_);
  leader_.Lead(raft::Term(5), kThree, now_);
  for (const auto& question : Advance().questions) {
    leader_.OnAnswer(question.to, raft::Term(5), question.number,
                     follower.Answer(question.request, now_), now_);
  }
  Advance();
  ASSERT_TRUE(leader_.serves());
  EXPECT_EQ(book_.Find(7)->Deadline(), now_ + seconds(6));
}

TEST_F(LeaseLeaderTest, ForgetfulMembersAreCountedIfThereIsNoOtherQuorum) {
  Wait(seconds(4));
  LeaseBook second{kNoOutages};
  second.Load({{7, 10}, {8, 20}}, now_);
  book_.Adopt({}, now_);
  leader_.Lead(raft::Term(5), kThree, now_);
  for (const auto& question : Advance().questions) {
    if (question.to == kSecond) Note(question, &second);
  }
  Wait(milliseconds(200));
  Advance();
  ASSERT_TRUE(leader_.serves());
  EXPECT_EQ(book_.Find(7)->Deadline(), now_ - milliseconds(200) + seconds(10))
      << "the member may have noted a renewal just before it crashed";
}

TEST_F(LeaseLeaderTest, AnExpiryIsProposedUntilItIsAppliedAndNeverCancelled) {
  Serve(4);
  Wait(seconds(11));
  EXPECT_EQ(Advance().expire, (std::vector<int64_t>{7}));
  EXPECT_TRUE(Advance().expire.empty());
  KeepAlive(7);
  Advance();
  EXPECT_TRUE(answers_.empty()) << "the answer waits until the lease is expired or kept";
  leader_.OnExpiryEnded(raft::Term(4), 7, now_);
  Wait(milliseconds(500));
  EXPECT_EQ(Advance().expire, (std::vector<int64_t>{7})) << "the first proposal was lost";
  EXPECT_TRUE(answers_.empty());
  book_.Apply({7, false, 0}, now_);
  leader_.OnExpiryEnded(raft::Term(4), 7, now_);
  Advance();
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_EQ(answers_[0].second.value(), 0);
}

TEST_F(LeaseLeaderTest, ANewLeaseWithTheIdOfAnExpiredOneIsKept) {
  Serve(4);
  Wait(seconds(11));
  EXPECT_EQ(Advance().expire, (std::vector<int64_t>{7}));
  leader_.OnExpiryEnded(raft::Term(4), 7, now_);
  const auto grant_anew = [this] {
    book_.Apply({7, false, 0}, now_);
    book_.Apply({7, true, 10}, now_);
  };
  grant_anew();
  Wait(seconds(1));
  EXPECT_TRUE(Advance().expire.empty()) << "the old expiry must not be proposed again";
  Wait(seconds(10));
  ASSERT_EQ(Advance().expire, (std::vector<int64_t>{8, 7}));
  grant_anew();
  leader_.OnExpiryEnded(raft::Term(4), 7, now_);
  Wait(seconds(1));
  EXPECT_TRUE(Advance().expire.empty()) << "a late report about the old lease has no effect";
}

TEST_F(LeaseLeaderTest, ALeaderCountsItselfWhenItsFileIsCorrect) {
  leader_.Lead(raft::Term(4), {kSelf}, now_);
  Advance();
  ASSERT_TRUE(leader_.serves());
  Wait(seconds(2));
  book_.Filed(book_.TakeNews(now_, {.replaces_file = true}));
  KeepAlive(7);
  Advance();
  EXPECT_TRUE(answers_.empty())
      << "with the old file, the next boot would expire the lease too early";
  EXPECT_TRUE(book_.overtakes_file());
  const LeaseBook::News news = book_.TakeNews(now_, {.quiet_after = seconds(1)});
  ASSERT_EQ(news.record.dropped_size(), 1);
  Advance();
  EXPECT_TRUE(answers_.empty()) << "the record is not on the disk yet";
  book_.Filed(news);
  Advance();
  ASSERT_EQ(answers_.size(), 1u);
  KeepAlive(7);
  Advance();
  EXPECT_EQ(answers_.size(), 2u) << "the file does not list the lease any more";
}

TEST_F(LeaseLeaderTest, ManyLeasesExpireAFewAtATime) {
  for (int64_t lease = 100; lease < 110; ++lease) book_.Apply({lease, true, 1}, now_);
  Serve(4);
  Wait(seconds(2));
  std::vector<int64_t> first = Advance().expire;
  EXPECT_EQ(first.size(), 3u);
  EXPECT_TRUE(Advance().expire.empty());
  for (const int64_t lease : first) {
    book_.Apply({lease, false, 0}, now_);
    leader_.OnExpiryEnded(raft::Term(4), lease, now_);
  }
  EXPECT_EQ(Advance().expire.size(), 3u);
}

TEST_F(LeaseLeaderTest, AnUnknownLeaseIsLookedUpAgainAfterALinearizableRead) {
  Serve(4);
  KeepAlive(99);
  const auto effects = Advance();
  ASSERT_EQ(effects.unknown.size(), 1u);
  EXPECT_TRUE(answers_.empty());
  KeepAlive(99, /*checked_again=*/true);
  Advance();
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_EQ(answers_[0].second.value(), 0);
}

TEST_F(LeaseLeaderTest, ALeaseThatIsRevokedDuringTheRoundIsNotAcknowledged) {
  Serve(4);
  KeepAlive(7);
  const auto effects = Advance();
  book_.Apply({7, false, 0}, now_);
  Note(effects.questions[0]);
  Advance();
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_EQ(answers_[0].second.value(), 0);
}

TEST_F(LeaseLeaderTest, PendingKeepAlivesAreReturnedWhenItStopsLeading) {
  Serve(4);
  Wait(seconds(11));
  Advance();
  KeepAlive(7);  // its expiry is proposed
  KeepAlive(8);  // in the current round
  Advance();
  KeepAlive(8);  // waits for the next round
  EXPECT_EQ(leader_.StopLeading().size(), 3u);
  EXPECT_FALSE(leader_.leads());
  EXPECT_FALSE(book_.Find(7)->doomed);
  EXPECT_EQ(leader_.next_due(), base::kForever);
}

TEST_F(LeaseLeaderTest, WithoutAQuorumAKeepAliveEndsAtItsDeadline) {
  Serve(4);
  KeepAlive(8);
  Advance();
  Wait(seconds(5));
  EXPECT_LE(leader_.next_due(), now_);
  Advance();
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_EQ(answers_[0].second.status(), ErrorStatus(WireError::kTimeout));
}

TEST_F(LeaseLeaderTest, ASingleMemberSendsNoQuestions) {
  leader_.Lead(raft::Term(2), {kSelf}, now_);
  KeepAlive(7);
  EXPECT_TRUE(Advance().questions.empty());
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_EQ(answers_[0].second.value(), 10);
}

TEST_F(LeaseLeaderTest, ARoundNeedsAQuorumOfTheOldAndTheNewVoters) {
  const std::set<raft::NodeId> four = {kSelf, kSecond, kThird, raft::NodeId(4)};
  Serve(4);
  KeepAlive(7);
  const auto effects = Advance();
  leader_.Lead(raft::Term(4), four, now_);
  Note(effects.questions[0]);
  Advance();
  EXPECT_TRUE(answers_.empty()) << "two of four voters are not a quorum";
  Note(effects.questions[1]);
  Advance();
  EXPECT_EQ(answers_.size(), 1u);
}

TEST_F(LeaseLeaderTest, ARoundDoesNotWaitForARemovedVoter) {
  Serve(4);
  leader_.Lead(raft::Term(4), {kSelf, kSecond}, now_);
  KeepAlive(7);
  ASSERT_EQ(Advance().questions.size(), 1u);
  leader_.Lead(raft::Term(4), {kSelf}, now_);
  Advance();
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_EQ(answers_[0].second.value(), 10);
}

}  // namespace
}  // namespace server
