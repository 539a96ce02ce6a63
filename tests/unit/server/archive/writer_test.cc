// SPDX-License-Identifier: Apache-2.0

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "server/archive/recovery/restore.h"
#include "server/archive/writer/lag.h"
#include "store/format/state_format.h"
#include "tests/unit/server/archive/archived.h"

namespace server::archive {
namespace {

class WriterTest : public Archived {
 protected:
  std::string RestoreDirectoryAt(int64_t revision) {
    Restored restored;
    EXPECT_EQ(RestoreDirectory({.store = &world_.store, .target = {.revision = revision}},
                               {.data_dir = world_.NewPath()}, &restored)
                  .status(),
              absl::OkStatus());
    return restored.data_dir;
  }

  // On the addresses of `cluster_`.
  std::string RestoreInPlace() {
    RestoreOptions options = {.data_dir = world_.NewPath(),
                              .initial_advertise_peer_urls = {"http://a1:2380"}};
    options.name = "a1";
    options.initial_cluster = "a1=http://a1:2380,a2=http://a2:2380,a3=http://a3:2380";
    Restored restored;
    EXPECT_EQ(RestoreDirectory({.store = &world_.store}, options, &restored).status(),
              absl::OkStatus());
    return restored.data_dir;
  }

  // A standby of release 0.3 loads the newest object with this suffix.
  uint32_t TimelineOfReleasedStandby() {
    Manifest newest;
    for (const auto& [name, object] : objects_) {
      if (!name.ends_with(".manifest")) continue;
      std::string_view bytes = object;
      EXPECT_TRUE(Unseal(name, &bytes, &newest).ok());
    }
    return newest.timeline();
  }

  static void Tick(TestMember& member, int times) {
    for (int i = 0; i < times; ++i) ASSERT_EQ(member.Tick(), absl::OkStatus());
  }
};

TEST_F(WriterTest, AnIdleClusterWritesOneSmallObjectAMinute) {
  const size_t before = objects_.size();
  for (int i = 0; i < 70; ++i) {
    for (TestMember& member : cluster_.members) Tick(member, 1);
  }
  EXPECT_EQ(objects_.size(), before + 1);
  EXPECT_LT(objects_.at(LinkName(2)).size(), 330U);
}

TEST_F(WriterTest, AFollowerStepsInAfterASecondOrWhenTheLeaderIsGone) {
  cluster_.Commit("put { key: 'a' }");
  Tick(cluster_[1], 2);
  EXPECT_EQ(Head().end().revision(), 1);
  Tick(cluster_[1], 1);
  EXPECT_EQ(Head().end().revision(), 2);
  cluster_.Commit("put { key: 'b' }");
  cluster_[2].leader = raft::kNobody;
  Tick(cluster_[2], 1);
  ExpectWhole(cluster_[2]);
}

TEST_F(WriterTest, ABacklogIsCutIntoObjects) {
  for (int i = 0; i < 10; ++i)
    cluster_.Commit("put { key: 'a' value: '" + std::string(1 << 20, 'v') + "' }");
  Tick(cluster_[0], 4);
  EXPECT_EQ(Head().number(), 4U);
  ExpectWhole(cluster_[0]);
}

TEST_F(WriterTest, AnotherMemberFillsWhatTheLeaderLacks) {
  cluster_.Commit("put { key: 'a' }");
  cluster_[0].Release(raft::Index(cluster_.entries.size()));
  for (int i = 0; i < 20; ++i) Tick(cluster_[i % 2], 1);
  EXPECT_EQ(Head().gaps(), 0U);
  ExpectWhole(cluster_[0]);
}

TEST_F(WriterTest, AGapIsCountedAndAFullBackupFollows) {
  Put(1);
  for (int i = 0; i < 3; ++i) cluster_.Commit("put { key: 'a' }");
  cluster_[0].Release(raft::Index(cluster_.entries.size() - 1));
  Tick(cluster_[0], 8);
  EXPECT_EQ(Head().gaps(), 1U);
  ExpectWhole(cluster_[0]);
  EXPECT_THAT(world_.Restore({.revision = 3}).status(),
              testing::AllOf(Says("has a gap"), Says("reached is revision 2 ")));
}

TEST_F(WriterTest, ItMendsALostEndADamagedHeadAndAnEmptiedArchive) {
  const std::function<void()> faults[] = {
      [&] { objects_.erase(LinkName(Head().number())); },
      [&] { objects_[LinkName(Head().number())][30] ^= 1; },
      [&] { objects_.erase(DataName(cluster_[0].backups->backups().back())); },
      [&] { objects_.erase(objects_.lower_bound(kLogFolder), objects_.end()); },
      [&] { objects_.clear(); }};
  for (const auto& fault : faults) {
    Put(2);
    fault();
    // Some steps report the loss.
    for (int i = 0; i < 40; ++i) cluster_[0].Tick().IgnoreError();
    ExpectWhole(cluster_[0]);
  }
}

TEST_F(WriterTest, ObjectsThatAreLostUnderLoadCountAsAGap) {
  const std::function<void()> faults[] = {[&] { objects_.erase(LinkName(2)); },
                                          [&] { objects_.clear(); }};
  uint64_t gaps = 0;
  for (const auto& fault : faults) {
    Put(3);
    fault();
    absl::Status reported;
    for (int i = 0; i < 25; ++i) {
      cluster_.Commit("put { key: 'a' }");
      reported.Update(cluster_[0].Tick());
    }
    EXPECT_TRUE(absl::IsDataLoss(reported)) << reported;
    EXPECT_EQ(Head().gaps(), ++gaps);
    ExpectWhole(cluster_[0]);
  }
}

TEST_F(WriterTest, AClusterOnNewDisksWritesNothingUntilItClaims) {
  Put(2);
  const auto before = objects_;
  TestCluster wiped(&world_, "b", 1);
  world_.now += std::chrono::hours(24);
  EXPECT_THAT(wiped[0].Tick(), Says("belongs to another cluster"));
  EXPECT_EQ(objects_, before);
  EXPECT_THAT(wiped[0].log->Claim(/*force=*/false), Says("but the archive has revision 3"));
  ASSERT_EQ(wiped[0].log->Claim(/*force=*/true), absl::OkStatus());
  EXPECT_THAT(cluster_[0].Tick(), Says("has begun timeline 2"));
}

TEST_F(WriterTest, AClusterOnCopiedDisksCannotFork) {
  TestCluster copy(&world_, "a", 3);
  Put(1);
  copy.Commit("put { key: 'other' }");
  copy.Commit("put { key: 'other' }");
  EXPECT_THAT(copy[0].Tick(), Says("copied disks"));
  EXPECT_THAT(copy[0].log->Claim(/*force=*/false), Says("copied disks"));
  ExpectWhole(cluster_[0]);
}

TEST_F(WriterTest, AForcedClaimWinsTheArchiveBackFromACopyOnTheSameAddresses) {
  TestCluster copy(&world_, "a", 3);
  for (int i = 0; i < 5; ++i) copy.Commit("put { key: 'other' }");
  Tick(copy[0], 1);
  ASSERT_EQ(cluster_[1].log->Claim(/*force=*/true), absl::OkStatus());
  EXPECT_THAT(copy[0].Tick(), Says("copied disks"));
  Put(1);
  ExpectWhole(cluster_[0]);
}

TEST_F(WriterTest, AProvisionalTimelineNeitherExpiresNorHidesTheOwnersMoments) {
  Put(4);
  const std::string before = world_.Restore({.revision = 4}).value();
  TestCluster staging(&world_, RestoreDirectoryAt(2));
  for (int i = 0; i < 10; ++i) {
    world_.now += kTestBackupInterval;
    staging.Commit("put { key: 'staging' }");
    Tick(staging[0], 1);
  }
  ASSERT_TRUE(IsProvisional(Head()));
  ASSERT_EQ(cluster_[0].Step(), absl::OkStatus());
  EXPECT_EQ(world_.Restore({.revision = 4}).value(), before);
  EXPECT_THAT(staging[0].Tick(), Says("belongs to another cluster"));
}

TEST_F(WriterTest, ARestoreOnOneOfThreeHostsFencesNobody) {
  Restored restored;
  ASSERT_TRUE(RestoreDirectory(
                  {.store = &world_.store},
                  {.data_dir = world_.NewPath(), .initial_advertise_peer_urls = {"http://a1:2380"}},
                  &restored)
                  .ok());
  TestCluster trial(&world_, restored.data_dir);
  Tick(trial[0], 2);
  EXPECT_TRUE(IsProvisional(Head()));
}

TEST_F(WriterTest, AnOwnerThatHasKeptItsLeaderTakesTheArchiveBackFromRestoresOnItsAddresses) {
  Put(2);
  TestCluster first(&world_, RestoreInPlace());
  Tick(first[0], 2);
  TestCluster second(&world_, RestoreInPlace());
  Tick(second[0], 2);
  ASSERT_EQ(Head().timeline(), 3U);
  ASSERT_FALSE(IsProvisional(Head()));
  Put(2);
  for (TestCluster* staging : {&first, &second})
    EXPECT_THAT((*staging)[0].Tick(), Says("belongs to another cluster"));
  EXPECT_THAT(Head().abandoned(), testing::ElementsAre(2, 3));
  ExpectWhole(cluster_[0]);
}

TEST_F(WriterTest, OldDisksLeaveARestoreInTheirPlaceAloneAndAClaimFencesThem) {
  TestCluster restored(&world_, RestoreInPlace());
  Tick(restored[0], 2);
  // This member has run all the time, and the old disks give it a quorum again.
  cluster_.Elect();
  EXPECT_THAT(cluster_[0].Tick(), Says("belongs to another cluster"));
  ASSERT_EQ(restored[0].log->Claim(/*force=*/false), absl::OkStatus());
  EXPECT_THAT(cluster_[0].Tick(), Says("takes no writes"));
}

TEST_F(WriterTest, AMemberThatNeverHadTheArchivesLastEntryFindsTheForkByItsMark) {
  cluster_.Commit(raft::EntryKind::kFormat, store::EncodeFormat(store::kFormatOfAncestry));
  cluster_.Elect();
  Put(1);
  TestCluster old(&cluster_, "http://a1:2380");
  Put(3);
  const uint64_t before = Head().number();
  old.Elect();
  for (int i = 0; i < 6; ++i) old.Commit("put { key: 'other' }");
  old[0].Apply();
  old[0].Release(raft::Index(old.entries.size()));
  for (int i = 0; i < 10; ++i) EXPECT_THAT(old[0].Tick(), Says("lacks"));
  EXPECT_EQ(Head().number(), before);
}

TEST_F(WriterTest, AClaimedRestoreCanBeRepeated) {
  Put(2);
  for (const uint32_t timeline : {2, 3}) {
    Restored restored;
    ASSERT_TRUE(RestoreDirectory({.store = &world_.store, .target = {.revision = 2, .timeline = 1}},
                                 {.data_dir = world_.NewPath()}, &restored)
                    .ok());
    TestCluster cluster(&world_, restored.data_dir);
    Tick(cluster[0], 1);
    EXPECT_EQ(Head().timeline(), timeline);
    ASSERT_EQ(cluster[0].log->Claim(/*force=*/false), absl::OkStatus());
  }
}

TEST_F(WriterTest, AReleasedStandbySeesAProvisionalTimelineOnlyAfterAClaim) {
  TestCluster staging(&world_, RestoreDirectoryAt(1));
  Tick(staging[0], 2);
  ExpectWhole(staging[0]);
  EXPECT_EQ(TimelineOfReleasedStandby(), 1U);
  ASSERT_EQ(staging[0].log->Claim(/*force=*/false), absl::OkStatus());
  Tick(staging[0], 2);
  EXPECT_EQ(TimelineOfReleasedStandby(), 2U);
  for (int i = 0; i < 2; ++i) {
    world_.now += 2 * kTestWindow;
    Tick(staging[0], 1);
  }
  for (const auto& [name, bytes] : objects_) EXPECT_FALSE(name.ends_with(".provisional"));
}

TEST_F(WriterTest, ADiskThatHasGoneBackLeavesTheArchiveAloneAlsoWithoutItsLog) {
  TestCluster old(&cluster_, "http://a1:2380");
  Put(3);
  const uint64_t before = Head().number();
  for (int i = 0; i < 6; ++i) {
    old.Commit("put { key: 'other' }");
    EXPECT_THAT(old[0].Tick(), Says("lacks, up to revision 4 "));
  }
  old[0].Release(raft::Index(old.entries.size()));
  old[0].Reboot();
  for (int i = 0; i < 10; ++i) EXPECT_FALSE(old[0].Tick().ok());
  EXPECT_EQ(Head().number(), before);
  ExpectWhole(cluster_[0]);
  ASSERT_EQ(old[0].log->Claim(/*force=*/true), absl::OkStatus());
  Tick(old[0], 1);
  ExpectWhole(old[0]);
}

TEST_F(WriterTest, OnlyANewUrlBeginsAnotherArchive) {
  cluster_.names_history = true;
  cluster_.Commit(raft::EntryKind::kFormat, store::EncodeFormat(store::kFormatOfAncestry));
  Put(1);
  objects_.clear();
  cluster_[0].Reboot();
  // The second member has never seen the archive, and knows of it by the history.
  for (const size_t i : {0, 1}) EXPECT_THAT(cluster_[i].Tick(), Says("this cluster had one"));
  cluster_.archive_url = "new";
  cluster_[0].Reboot();
  Put(1);
  ExpectWhole(cluster_[0]);
}

TEST_F(WriterTest, ARestoreBeginsATimelineAndTheOldOneStays) {
  Put(4);
  TestCluster restored(&world_, RestoreDirectoryAt(3));
  Tick(restored[0], 1);
  restored.Commit("put { key: 'new' }");
  Tick(restored[0], 1);
  ExpectWhole(restored[0]);
  EXPECT_EQ(world_.Restore({.timeline = 1}).value(),
            store::RecordsToRestore(*cluster_[0].machine).value());
  EXPECT_NE(world_.Restore({.revision = 4}).value(),
            world_.Restore({.revision = 4, .timeline = 1}).value());

  ASSERT_EQ(restored[0].log->Claim(/*force=*/false), absl::OkStatus());
  // The old owner comes back after the object that has replaced it has expired.
  for (int i = 0; i < 10; ++i) {
    world_.now += kTestBackupInterval;
    restored.Commit("put { key: 'new' }");
    Tick(restored[0], 1);
  }
  ASSERT_FALSE(objects_.contains(LinkName(7)));
  cluster_.Commit("put { key: 'late' }");
  EXPECT_THAT(cluster_[0].Tick(), Says("has begun timeline 2"));
}

TEST_F(WriterTest, ATrialRestoreThatWasRefusedDoesNotAskAgain) {
  Put(2);
  TestCluster first(&world_, RestoreDirectoryAt(2));
  TestCluster second(&world_, RestoreDirectoryAt(3));
  world_.meanwhile = [&] { cluster_[0].Step().IgnoreError(); };
  EXPECT_THAT(first[0].Tick(), Says("still archives"));
  EXPECT_THAT(second[0].Tick(), Says("still archives"));
  world_.meanwhile = [] {};
  first[0].Reboot();
  EXPECT_THAT(first[0].Tick(), Says("belongs to another cluster"));
  EXPECT_EQ(Head().timeline(), 1U);
}

TEST_F(WriterTest, AnOwnerWithSlowUploadsGetsMoreTimeToAnswer) {
  world_.store.after_write = [&] {
    world_.now += std::chrono::seconds(4);
    return absl::OkStatus();
  };
  Put(2);
  world_.store.after_write = absl::OkStatus;
  TestCluster restored(&world_, RestoreDirectoryAt(2));
  world_.meanwhile = [&, free_at = world_.now + std::chrono::seconds(6)] {
    if (world_.now >= free_at) cluster_[0].Step().IgnoreError();
  };
  EXPECT_THAT(restored[0].Tick(), Says("still archives"));
}

TEST(TimelineTest, AForcedClusterStaysFencedUnlessItComesFromTheOwner) {
  Link link;
  link.add_former_owners()->add_directories("a");
  Owner forced = link.former_owners(0);
  forced.set_cluster_id(9);
  EXPECT_TRUE(WasOwner(link, forced));
  link.mutable_owner()->add_directories("a");
  EXPECT_FALSE(WasOwner(link, forced));
}

TEST_F(WriterTest, AClusterWithoutALeaderDoesNotAnswer) {
  cluster_[0].leader = raft::kNobody;
  world_.meanwhile = [&] { cluster_[0].Step().IgnoreError(); };
  TestCluster restored(&world_, RestoreDirectoryAt(1));
  Tick(restored[0], 1);
  EXPECT_EQ(Head().timeline(), 2U);
}

TEST_F(WriterTest, AnEncryptedArchiveGetsNoPlainText) {
  UseNewKey();
  Put(2);
  cluster_.recipients.clear();
  cluster_.Commit("put { key: 'key' value: 'value 9' }");
  EXPECT_THAT(cluster_[0].Tick(), Says("--backup-recipients-file"));
  for (const auto& [name, bytes] : objects_)
    EXPECT_EQ(bytes.find("value "), std::string::npos) << name;
}

TEST_F(WriterTest, TheKeyOfTokensStaysOut) {
  // Compression leaves this text as it is.
  const std::string key = "QwZxJ9KpV3mYb7Ld";
  cluster_.Commit("auth_user_add { name: 'root' }");
  cluster_.Commit("auth_user_grant_role { user: 'root' role: 'root' }");
  cluster_.Commit("auth_enable {}");
  cluster_.Commit("authenticate { simple_token: '" + key + "' }");
  BackUp();
  ASSERT_EQ(cluster_[0].machine->auth()->token_key, key);
  ASSERT_EQ(cluster_[0].backups->backups().size(), 2U);
  for (const auto& [name, bytes] : objects_) EXPECT_EQ(bytes.find(key), std::string::npos) << name;
}

TEST(ChainTest, ItFindsTheHeadWithoutListingAll) {
  MemoryStore store;
  for (uint64_t number = 5000; number <= 105'432; ++number) store.objects[LinkName(number)];
  store.objects["log/notes.txt"];
  EXPECT_EQ(LastLinkNumber(&store, 0).value(), 105'432U);
  EXPECT_LT(store.listed, 10'000U);
}

TEST(LagTest, ItIsTheAgeOfTheOldestEntryThatWaits) {
  using std::chrono::seconds;
  Lag lag;
  const base::TimePoint start;
  EXPECT_EQ(lag.Update(5, 5, start), seconds(0));
  EXPECT_EQ(lag.Update(6, 5, start + seconds(60)), seconds(0));
  EXPECT_EQ(lag.Update(9, 5, start + seconds(62)), seconds(2));
  EXPECT_EQ(lag.Update(9, 7, start + seconds(63)), seconds(1));
  EXPECT_EQ(lag.Update(9, 9, start + seconds(64)), seconds(0));
}

}  // namespace
}  // namespace server::archive
