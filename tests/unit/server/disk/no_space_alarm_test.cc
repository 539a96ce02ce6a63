// SPDX-License-Identifier: Apache-2.0

#include "server/disk/no_space_alarm.h"

#include <filesystem>

#include "gtest/gtest.h"
#include "tests/unit/server/lone_member.h"

namespace server {
namespace {

constexpr uint64_t kSelf = 22;

class NoSpaceAlarmTest : public testing::Test {
 protected:
  NoSpaceAlarmTest()
      : directory_(testing::TempDir() + "/no_space_alarm"), state_(replica_.machine()) {
    Found({kSelf, 33});
    std::filesystem::remove_all(directory_);
    std::filesystem::create_directories(directory_);
    Restart();
  }

  void Restart() {
    quota_ = std::make_unique<Quota>(&state_, 1'000);
    alarm_ = std::make_unique<NoSpaceAlarm>(
        NoSpaceAlarmOptions{.member_id = kSelf,
                            .request_timeout = std::chrono::seconds(5),
                            .own_path = directory_ + "/own-alarm",
                            .is_absent = [this](uint64_t) { return is_absent_; }},
        &replica_, &state_, quota_.get());
    RaisedAfter(0);
  }
  bool RaisedAfter(int seconds) {
    clock_.now += std::chrono::seconds(seconds);
    alarm_->Update(clock_.now);
    return state_.no_space();
  }
  void ExceedQuota() {
    Put("a", 900);
    ASSERT_FALSE(quota_->Admits(900));
    Raise(kSelf);
  }
  void Found(std::vector<uint64_t> ids) {
    std::vector<Member> founders;
    for (const uint64_t id : ids) {
      founders.emplace_back();
      founders.back().id = id;
    }
    auto entry = std::make_shared<raft::Entry>();
    entry->index = raft::Index(1);
    entry->term = raft::Term(1);
    entry->kind = raft::EntryKind::kConfiguration;
    entry->command = BootstrapCommand(founders);
    const raft::ApplyItem item{entry, false};
    std::vector<raft::ApplyResult> results;
    replica_.machine()->Apply({&item, 1}, &results);
  }
  void Raise(uint64_t member) {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
    request.mutable_alarm()->set_memberid(member);
    request.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
    Publish(request);
  }
  void Put(const std::string& key, size_t bytes) {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_put()->set_key(key);
    request.mutable_put()->set_value(std::string(bytes, 'v'));
    Publish(request);
  }
  void Empty() {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_delete_range()->set_key(std::string(1, '\0'));
    request.mutable_delete_range()->set_range_end(std::string(1, '\0'));
    Publish(request);
    request.Clear();
    request.mutable_compaction()->set_revision(state_.revision());
    Publish(request);
  }
  void Publish(const etcdserverpb::InternalRaftRequest& request) {
    replica_.Publish(request.SerializeAsString(), base::kForever,
                     [](const raft::PublishOutcome&) {});
  }

  const std::string directory_;
  bool is_absent_ = false;
  LoneClock clock_;
  LoneReplica replica_;
  MachineState state_;
  std::unique_ptr<Quota> quota_;
  std::unique_ptr<NoSpaceAlarm> alarm_;
};

TEST_F(NoSpaceAlarmTest, IsRaisedOnlyWhileTheQuorumLacksRoom) {
  replica_.node.room = raft::DiskRoom::kFull;
  EXPECT_FALSE(RaisedAfter(1));
  replica_.node.quorum_lacks_room = true;
  EXPECT_TRUE(RaisedAfter(1));
  const auto raised_at = replica_.machine()->applied().index;
  EXPECT_TRUE(RaisedAfter(60));
  EXPECT_EQ(replica_.machine()->applied().index, raised_at)
      << "an alarm that is raised is not proposed again";
  replica_.node.quorum_lacks_room = false;
  EXPECT_FALSE(RaisedAfter(1));
}

TEST_F(NoSpaceAlarmTest, DoesNotClearAnAlarmThatItDidNotRaise) {
  Raise(33);
  // An operator raises the alarm for this member.
  Raise(kSelf);
  RaisedAfter(60);
  Restart();
  RaisedAfter(60);
  EXPECT_EQ(state_.alarms().size(), 2U);
}

TEST_F(NoSpaceAlarmTest, TheLeaderClearsTheAlarmOfAnAbsentMember) {
  Put("a", 950);
  Raise(33);
  is_absent_ = true;
  EXPECT_TRUE(RaisedAfter(60));
  Empty();
  EXPECT_FALSE(RaisedAfter(10));
}

TEST_F(NoSpaceAlarmTest, ClearsAnAlarmOfTheQuotaAfterTenSecondsWithRoom) {
  ExceedQuota();
  EXPECT_TRUE(RaisedAfter(60)) << "the quota is still almost used up";
  Empty();
  EXPECT_TRUE(RaisedAfter(9)) << "the alarm stays for ten seconds, so that an operator sees it";
  EXPECT_FALSE(RaisedAfter(1));
}

TEST_F(NoSpaceAlarmTest, ClearsAnAlarmOfTheQuotaAlsoAfterRestarts) {
  ExceedQuota();
  RaisedAfter(1);
  Restart();
  EXPECT_TRUE(RaisedAfter(60));
  Empty();
  Restart();
  EXPECT_FALSE(RaisedAfter(10));
}

TEST_F(NoSpaceAlarmTest, ADiskWithRoomDoesNotClearAnAlarmOfTheQuota) {
  ExceedQuota();
  replica_.node.quorum_lacks_room = true;
  EXPECT_TRUE(RaisedAfter(1));
  replica_.node.quorum_lacks_room = false;
  EXPECT_TRUE(RaisedAfter(60));
}

}  // namespace
}  // namespace server
