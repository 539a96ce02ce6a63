// SPDX-License-Identifier: Apache-2.0
//
// Slow disks, pauses and learners.

#include "gtest/gtest.h"
#include "tests/unit/raft/core/core_fixture.h"

namespace raft::single {
namespace {

TEST_F(CoreTest, PublishesWaitForASlowApplyAndAreRefusedOnlyIfTooManyWait) {
  options_.apply_gap_max = 0;
  options_.waiting_bytes_max = 1500;
  Core core = MakeCore({kSelf});
  Step(&core, Persisted{Step(&core, Persisted{Step(&core, Tick{}).write}).write});
  const std::string command(1000, 'c');
  const base::TimePoint soon = now_ + std::chrono::milliseconds(1);
  Effects effects =
      Step(&core, Publish{{{PublishId(1), command, EntryKind::kCommand, Index{}, soon},
                           {PublishId(2), command},
                           {PublishId(3), command}}});
  EXPECT_TRUE(effects.append.empty());
  ASSERT_EQ(effects.refused.size(), 1u);
  EXPECT_EQ(effects.refused[0].id, PublishId(3));
  EXPECT_EQ(effects.refused[0].reason, RefusalReason::kTooMany);

  now_ = soon;
  effects = Step(&core, Applied{Index(1)});
  ASSERT_EQ(effects.append.size(), 1u) << "the first one has passed its deadline";
  EXPECT_EQ(effects.append[0]->publish_id, PublishId(2));
}

TEST_F(CoreTest, ALeaderWithMuchToWriteGivesItsDiskMoreTime) {
  for (const auto& [bytes, timeouts] : {std::pair(100, 1), std::pair(2 << 20, 5)}) {
    Core core = MakeCore({kSelf, kPeer, kOther});
    Step(&core, From(kPeer, 1, Heartbeat{}));
    Step(&core, Persisted{Step(&core, From(kPeer, 1, TimeoutNow{})).write});
    Step(&core, From(kPeer, 2, RequestVoteReply{false, Term(2), true}));
    ASSERT_EQ(core.role(), Role::kLeader);
    const base::TimePoint began = now_;
    Step(&core, Publish{{{PublishId(1), std::string(bytes, 'c')}}});
    while (!core.transferring() && now_ < began + 10 * options_.election_timeout) {
      for (const NodeId peer : {kPeer, kOther})
        Step(&core, From(peer, 2, AppendEntriesReply{true, core.log().last().index}));
      PastLeaderDue(&core);
    }
    EXPECT_EQ((now_ - began) / options_.election_timeout, timeouts);
  }
}

TEST_F(CoreTest, ATransferWaitsForASlowSuccessorOnlyIfTheQuorumIsSlow) {
  constexpr base::Duration kSlow = std::chrono::seconds(3);
  Core core = MakeCore({kSelf, kPeer, kOther});
  Step(&core, From(kPeer, 1, Heartbeat{}));
  Step(&core, Persisted{Step(&core, From(kPeer, 1, TimeoutNow{})).write});
  Step(&core, From(kPeer, 2, RequestVoteReply{false, Term(2), true}));
  Step(&core, From(kPeer, 2, HeartbeatReply{.sync = kSlow}));
  Step(&core, TransferLeadership{kPeer});
  EXPECT_LT(core.transfer_timeout(), 2 * options_.election_timeout);
  Step(&core, From(kOther, 2, HeartbeatReply{.sync = kSlow}));
  EXPECT_GT(core.transfer_timeout(), 4 * kSlow);
}

TEST_F(CoreTest, AnAvoiderHandsOverUnlessItsSuccessorWouldHandBack) {
  constexpr base::Duration kSlow = std::chrono::seconds(3);
  options_.avoids_leadership = true;
  for (const auto& [other, hands_over] :
       {std::pair(HeartbeatReply{.sync = kSlow}, true), std::pair(HeartbeatReply{}, true),
        std::pair(HeartbeatReply{.avoids_leadership = true}, false)}) {
    Core core = MakeCore({kSelf, kPeer, kOther});
    Step(&core, From(kPeer, 1, Heartbeat{}));
    Step(&core, Persisted{Step(&core, From(kPeer, 1, TimeoutNow{})).write});
    Step(&core,
         Persisted{Step(&core, From(kPeer, 2, RequestVoteReply{false, Term(2), true})).write});
    for (const NodeId peer : {kPeer, kOther})
      Step(&core, From(peer, 2, AppendEntriesReply{true, core.log().last().index}));
    Step(&core, From(kPeer, 2, HeartbeatReply{.sync = kSlow}));
    Step(&core, From(kOther, 2, other));
    PastLeaderDue(&core);
    EXPECT_EQ(core.transferring(), hands_over);
  }
}

TEST_F(CoreTest, AnAnswerThatHasWaitedOutAPauseExcludesNoRival) {
  Core core = MakeCore({kSelf, kPeer, kOther});
  Step(&core, From(kPeer, 1, Heartbeat{}));
  Step(&core, Persisted{Step(&core, From(kPeer, 1, TimeoutNow{})).write});
  Step(&core, From(kPeer, 2, RequestVoteReply{false, Term(2), true}));
  for (const base::Duration pause : {base::Duration::zero(), options_.election_timeout}) {
    now_ += 2 * options_.election_timeout;
    Step(&core, From(kPeer, 2, HeartbeatReply{.asked_at = now_ - pause}));
    Step(&core, Tick{});
    ASSERT_EQ(core.role(), Role::kLeader);
    EXPECT_EQ(now_ < core.unrivalled_until(), pause == base::Duration::zero());
  }
}

// A leader of two voters and 16 learners, which all have its first entry.
class CoreWithLearnersTest : public CoreTest {
 protected:
  static CoreStart Start() {
    std::vector<NodeId> learners;
    for (uint64_t id = 3; id < 19; ++id) learners.emplace_back(id);
    return {.configurations = {{Index{}, Configuration({kSelf, kPeer}, learners)}}};
  }

  CoreWithLearnersTest() {
    Step(&core_, From(kPeer, 1, Heartbeat{}));
    Step(&core_, Persisted{Step(&core_, From(kPeer, 1, TimeoutNow{})).write});
    Step(&core_,
         Persisted{Step(&core_, From(kPeer, 2, RequestVoteReply{false, Term(2), true})).write});
    for (uint64_t id = 2; id < 19; ++id)
      Step(&core_, From(NodeId(id), 2, AppendEntriesReply{true, Index(1)}));
  }

  Core core_ = MakeCore({}, Start());
};

TEST_F(CoreWithLearnersTest, AReadAsksOnlyVotersAndDelaysNoHeartbeat) {
  const base::TimePoint due = core_.heartbeat_due();
  now_ += options_.heartbeat_interval / 2;
  const Effects effects = Step(&core_, From(kOther, 2, ReadIndexRequest{ReadId(1)}));
  ASSERT_EQ(effects.send_now.size(), 1u);
  EXPECT_EQ(effects.send_now[0].to, kPeer);
  EXPECT_EQ(core_.heartbeat_due(), due);
}

TEST_F(CoreWithLearnersTest, SilentLearnersTogetherGetTheWindowOfOneVoter) {
  for (uint64_t id = 1; id < 20; ++id)
    Step(&core_, Publish{{{PublishId(id), std::string(1 << 20, 'c')}}});
  EXPECT_EQ(core_.progress().at(kPeer).in_flight.size(), 16u);
  EXPECT_EQ(core_.progress().at(kOther).in_flight.size(), 1u);
}

TEST_F(CoreWithLearnersTest, ALongLogIsNotKeptForTheSnapshotOfALearner) {
  Step(&core_, From(kOther, 2, HeartbeatReply{.needs_snapshot = true}));
  Step(&core_, Persisted{Step(&core_, Publish{{{PublishId(1), "c"}}}).write});
  Step(&core_, From(kPeer, 2, AppendEntriesReply{true, Index(2)}));
  Step(&core_, Applied{Index(2)});
  EXPECT_EQ(Step(&core_, StateFlushed{Index(2)}).release_log, Index(1));
  EXPECT_EQ(Step(&core_, StateFlushed{Index(2), /*log_is_long=*/true}).release_log, Index(2));
}

TEST_F(CoreTest, ALearnerForgetsASilentLeader) {
  Core core = MakeCore({}, {.configurations = {{Index{}, Configuration({kPeer}, {kSelf})}}});
  Step(&core, From(kPeer, 1, Heartbeat{}));
  ASSERT_LE(core.next_due(), now_ + 2 * options_.election_timeout);
  now_ = core.next_due();
  EXPECT_TRUE(DoesNothing(Step(&core, Tick{})));
  EXPECT_EQ(core.leader(), kNobody);
  EXPECT_EQ(core.next_due(), base::kForever);
  Step(&core, From(kPeer, 1, Heartbeat{}));
  EXPECT_EQ(core.leader(), kPeer);
}

}  // namespace
}  // namespace raft::single
