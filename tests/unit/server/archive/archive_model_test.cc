// SPDX-License-Identifier: Apache-2.0
//
// A restore to any moment in the window equals the cluster at that moment. Meanwhile members lag,
// restart and wrongly believe that they lead, and the store loses writes and answers.
// Where the clock is set, a time may be refused, but never gives another moment.

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "gtest/gtest.h"
#include "server/archive/recovery/inventory.h"
#include "server/backups/offline_state.h"
#include "store/format/state_format.h"
#include "tests/unit/repetitions.h"
#include "tests/unit/server/archive/test_cluster.h"
#include "tests/unit/store/guard_model.h"
#include "tests/unit/store/random_requests.h"
#include "tests/unit/store/restored_state.h"
#include "tests/unit/store/text_commands.h"

namespace server::archive {
namespace {

class ArchiveModelTest : public testing::TestWithParam<uint64_t> {
 protected:
  using Command = etcdserverpb::InternalRaftRequest;

  int64_t TrueMs() const { return world_.CalendarMs() - world_.clock_error_ms; }
  static bool SetsClock() { return GetParam() > 2; }

  // Each error is larger than the whole run, so that no wrong clock shows a time that is asked for.
  void SetClock() {
    constexpr int64_t kHours[] = {-24 * 30, -1, 1, 24 * 365};
    const bool is_wrong = world_.clock_error_ms != 0;
    if (random_.Below(is_wrong ? 6 : 70) != 0) return;
    cluster_.SetClock(is_wrong ? 0 : kHours[random_.Below(4)] * 3'600'000,
                      GetParam() % 3 == 0 || random_.Below(2) == 0);
  }

  void Write(const Command& command) {
    cluster_.Commit(command);
    const int64_t before = truth_->revision();
    ApplyEntries(std::span(cluster_.entries).subspan(truth_->applied().index.value()),
                 truth_.get());
    // The model only steers the next requests.
    std::string refusal;
    if (!command.has_retention() && !command.has_limit_set()) guards_.Apply(command, &refusal);
    const std::string& records = by_time_[TrueMs()] = store::RecordsToRestore(*truth_).value();
    if (truth_->revision() > before) by_revision_[truth_->revision()] = {records, TrueMs()};
  }

  void ChangeCluster() {
    datum::membership::MembershipChange change;
    switch (random_.Below(5)) {
      case 0:
        cluster_.term = raft::Term(cluster_.term.value() + 1);
        return cluster_.Commit(raft::EntryKind::kLeaderStart, "");
      case 1:
        // The removal clears the alarm, and so decides which writes are refused.
        change.mutable_add()->set_id(++learner_);
        change.mutable_add()->set_is_learner(true);
        cluster_.Commit(change, {raft::NodeId(learner_)});
        cluster_.Commit(
            absl::StrCat("alarm { action: ACTIVATE alarm: NOSPACE memberID: ", learner_, " }"));
        Archive();
        cluster_.Commit("put { key: 'refused' }");
        change.set_remove(learner_);
        return cluster_.Commit(change, {});
      case 2:
        return Write(store::ParseCommand(absl::StrCat(
            "by_server: true limit_set { counted_at: ", truth_->revision(),
            " limit { name: 'l' prefix: 'z' keys_max: ", 1 + random_.Below(9), " } }")));
      case 3:
        world_.identities.emplace_back().key.fill(static_cast<uint8_t>(random_.Below(256)));
        if (GetParam() % 2 == 0) cluster_.recipients = {age::RecipientOf(world_.identities.back())};
        return;
      default:
        for (const Command& command : guards_.NextCommands(requests_.Next())) Write(command);
    }
  }

  void RaiseFormat() {
    cluster_.Commit(raft::EntryKind::kFormat, store::EncodeFormat(++format_));
    if (format_ == store::kFormatOfHistory)
      Write(store::ParseCommand(
          "by_server: true retention { set { rule { prefix: 'a' versions: 3 } } }"));
  }

  // One member steps, and another may overtake it between its look and its append.
  void Archive() {
    world_.now += std::chrono::milliseconds(1 + random_.Below(900));
    const size_t which = random_.Below(3);
    TestMember& member = cluster_[which];
    if (random_.Below(8) == 0) member.leader = raft::NodeId(random_.Below(4));
    if (random_.Below(40) == 0) member.Reboot();
    member.Apply(random_.Below(20));
    if (random_.Below(20) == 0) {
      ASSERT_TRUE(TidyOfflineState(member.machine.get()).ok());
    }
    bool overtakes = random_.Below(4) == 0;
    world_.store.before_write = [&] {
      if (std::exchange(overtakes, false))
        cluster_[(which + 1) % 3].log->Step(LogArchiver::Urgency::kAtOnce).IgnoreError();
      return random_.Below(10) == 0 ? absl::UnavailableError("not written") : absl::OkStatus();
    };
    world_.store.after_write = [&] {
      if (random_.Below(10) == 0) return absl::UnavailableError("no answer");
      return random_.Below(10) == 0 ? absl::AlreadyExistsError("sent twice") : absl::OkStatus();
    };
    member.Step().IgnoreError();
    member.backups->Step().IgnoreError();
    world_.store.before_write = world_.store.after_write = absl::OkStatus;
  }

  void CheckRestores() {
    if (world_.clock_error_ms != 0) cluster_.SetClock(0, /*is_measured=*/true);
    cluster_[0].leader = raft::NodeId(1);
    Write(store::ParseCommand("by_server: true put { key: 'a' }"));
    ASSERT_EQ(cluster_[0].Tick(), absl::OkStatus());
    const Inventory inventory =
        VerifyArchive(&world_.store, world_.identities, base::IgnoreProgress).value();
    ASSERT_EQ(inventory.faults, std::vector<absl::Status>());
    ASSERT_EQ(inventory.windows.size(), 1U);
    ASSERT_EQ(world_.Restore({}).value(), by_time_.rbegin()->second);
    const int64_t oldest_ms = TrueMs() - kTestWindow / std::chrono::milliseconds(1);
    for (const auto& [revision, then] : by_revision_) {
      if (then.second <= oldest_ms || random_.Below(40) != 0) continue;
      ASSERT_EQ(world_.Restore({.revision = revision}).value(), then.first) << revision;
      ++restores_;
    }
    for (const auto& [time_ms, records] : by_time_) {
      if (time_ms < oldest_ms || random_.Below(SetsClock() ? 25 : 80) != 0) continue;
      const absl::StatusOr<std::string> restored = world_.Restore({.time_ms = time_ms});
      if (SetsClock() && absl::StrContains(restored.status().message(), "can mean several moments"))
        continue;
      ASSERT_EQ(restored.status(), absl::OkStatus()) << time_ms - world_.began_ms;
      ASSERT_TRUE(*restored == records) << time_ms - world_.began_ms;
      ++restores_;
    }
  }

  base::Random random_{GetParam()};
  World world_;
  TestCluster cluster_{&world_, "a", 3};
  store::VersionModel model_;
  store::GuardModel guards_{&model_, &random_};
  store::RandomRequests requests_{&random_, &model_, {.value_bytes = 2000}};
  const std::unique_ptr<store::KvMachine> truth_ =
      store::KvMachine::Open(store::NewMemoryEngine(), {}).value();
  base::Format format_ = base::kUnstatedFormat;
  uint64_t learner_ = 10;
  std::map<int64_t, std::pair<std::string, int64_t>> by_revision_;
  std::map<int64_t, std::string> by_time_;
  int restores_ = 0;
};

TEST_P(ArchiveModelTest, ARestoreEqualsTheClusterAtThatMoment) {
  ASSERT_EQ(cluster_[0].Tick(), absl::OkStatus());
  for (const Command& command : guards_.FirstCommands()) Write(command);
  for (int round = 1; round <= 450; ++round) {
    if (round % 60 == 0 && format_ < base::kNewestFormat) RaiseFormat();
    if (SetsClock()) SetClock();
    if (random_.Below(10) == 0) ChangeCluster();
    Write(guards_.FromClient(requests_.Next(), format_ >= store::kFormatOfHistory));
    Archive();
    if (round % 150 == 0) {
      ASSERT_NO_FATAL_FAILURE(CheckRestores());
      // Each change of the writer loses some elapsed time, so one writer stays for a while.
      world_.now += kTestWindow / 2;
      Write(store::ParseCommand("by_server: true put { key: 'a' }"));
      ASSERT_EQ(cluster_[0].Tick(), absl::OkStatus());
    }
  }
  EXPECT_GT(restores_, 5);
  EXPECT_GT(truth_->compact_revision(), 0);
  EXPECT_FALSE(world_.store.objects.contains(LinkName(1))) << "nothing has expired";
}

// Seeds 2 to 4 take both sides of each choice that depends on GetParam.
INSTANTIATE_TEST_SUITE_P(Seeds, ArchiveModelTest,
                         testing::Range(tests::Repetitions(2, 1), tests::Repetitions(5, 7)));

}  // namespace
}  // namespace server::archive
