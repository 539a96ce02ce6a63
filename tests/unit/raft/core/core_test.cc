// SPDX-License-Identifier: Apache-2.0
//
// Single steps of one core. tests/interaction and tests/simulation test several members together.

#include "raft/core/core.h"

#include "gtest/gtest.h"
#include "tests/unit/raft/core/core_fixture.h"

namespace raft::single {
namespace {

TEST_F(CoreTest, ACandidateThatFindsANewLeaderForgetsTheClockOfTheOldOne) {
  Core core = MakeCore({kSelf, kPeer, kOther});
  Envelope old_leader = From(kPeer, 1, Heartbeat{});
  old_leader.sent_at = now_ + std::chrono::hours(1);
  Step(&core, old_leader);
  old_leader.message = TimeoutNow{};
  Step(&core, old_leader);
  ASSERT_EQ(core.role(), Role::kCandidate);
  Envelope new_leader = From(kOther, 2, Heartbeat{});
  new_leader.sent_at = now_;
  Step(&core, new_leader);

  const base::TimePoint deadline = now_ + std::chrono::seconds(1);
  const Effects effects =
      Step(&core, Publish{{{PublishId(1), "a", EntryKind::kCommand, Index{}, deadline}}});
  EXPECT_EQ(std::get<PublishForward>(effects.send_now.at(0).message).proposals.at(0).deadline,
            deadline);
}

TEST_F(CoreTest, ASingleVoterLeadsWithoutWaiting) {
  Core core = MakeCore({kSelf});
  EXPECT_EQ(core.next_due(), now_);

  // ElectionTask: there is no other voter, but its own vote must be durable first.
  Effects effects = Step(&core, Tick{});
  EXPECT_EQ(core.role(), Role::kCandidate);
  ASSERT_TRUE(effects.hard_state.has_value());
  EXPECT_EQ(*effects.hard_state, (HardState{Term(1), kSelf}));
  EXPECT_TRUE(effects.send_now.empty());
  EXPECT_TRUE(effects.send_after_persist.empty());

  effects = Step(&core, Persisted{effects.write});
  EXPECT_EQ(core.role(), Role::kLeader);
  ASSERT_EQ(effects.append.size(), 1u);
  EXPECT_EQ(effects.append[0]->kind, EntryKind::kLeaderStart);
  EXPECT_EQ(core.commit_index(), Index(0));  // not durable on its own disk yet

  effects = Step(&core, Persisted{effects.write});
  EXPECT_EQ(core.commit_index(), Index(1));
  ASSERT_EQ(effects.apply.size(), 1u);
}

TEST_F(CoreTest, ASingleVoterCommitsDurableEntriesAndReadsAtOnce) {
  Core core = MakeCore({kSelf});
  const Effects elected = Step(&core, Persisted{Step(&core, Tick{}).write});

  // The read waits until an entry of the leader's term is committed.
  EXPECT_TRUE(Step(&core, ReadRequest{ReadId(5)}).reads.empty());
  Effects effects = Step(&core, Persisted{elected.write});
  ASSERT_EQ(effects.apply.size(), 1u);
  Step(&core, Applied{Index(1)});

  effects = Step(&core, Publish{{{PublishId(1), "a"}, {PublishId(2), "b"}}});
  ASSERT_EQ(effects.append.size(), 2u);
  EXPECT_EQ(effects.append[1]->publish_id, PublishId(2));
  EXPECT_EQ(effects.append[1]->origin, kSelf);
  EXPECT_TRUE(effects.apply.empty());

  effects = Step(&core, Persisted{effects.write});
  ASSERT_EQ(effects.apply.size(), 2u);
  EXPECT_EQ(effects.apply[0]->command, "a");

  effects = Step(&core, ReadRequest{ReadId(6)});
  ASSERT_FALSE(effects.reads.empty());
  EXPECT_EQ(effects.reads.back().id, ReadId(6));
  EXPECT_TRUE(effects.reads.back().granted);
  EXPECT_EQ(effects.reads.back().read_index, Index(3));
}

TEST_F(CoreTest, AMemberWithoutAVoteNeverStands) {
  Core core = MakeCore({kPeer, kOther});
  EXPECT_EQ(core.next_due(), base::kForever);
  now_ += std::chrono::hours(1);
  EXPECT_TRUE(DoesNothing(Step(&core, Tick{})));
  EXPECT_EQ(core.role(), Role::kFollower);
}

TEST_F(CoreTest, LeaderDueIsOneToTwoElectionTimeouts) {
  const base::TimePoint begin = now_;
  std::set<base::TimePoint> dues;
  Core core = MakeCore({kSelf, kPeer, kOther});
  for (int i = 0; i < 50; ++i) {
    const base::TimePoint due = core.next_due();
    EXPECT_GE(due - now_, std::chrono::milliseconds(1000));
    EXPECT_LE(due - now_, std::chrono::milliseconds(2000));
    dues.insert(due);
    PastLeaderDue(&core);
  }
  EXPECT_EQ(dues.size(), 50u);
  EXPECT_GT(now_, begin);
  EXPECT_EQ(core.current_term(), Term(0));  // pre-votes do not raise the term
}

TEST_F(CoreTest, AVoteIsSentOnlyWhenItIsDurable) {
  Core core = MakeCore({kSelf, kPeer, kOther});
  const Effects effects = Step(&core, From(kPeer, 1, RequestVote{false, Term(1), LogPosition{}}));
  ASSERT_TRUE(effects.hard_state.has_value());
  EXPECT_EQ(*effects.hard_state, (HardState{Term(1), kPeer}));
  EXPECT_TRUE(effects.send_now.empty());
  ASSERT_EQ(effects.send_after_persist.size(), 1u);
  EXPECT_TRUE(std::get<RequestVoteReply>(effects.send_after_persist[0].message).granted);

  // The same candidate gets the vote again. Another one does not.
  const Effects again = Step(&core, From(kPeer, 1, RequestVote{false, Term(1), LogPosition{}}));
  EXPECT_TRUE(std::get<RequestVoteReply>(again.send_after_persist.at(0).message).granted);
  const Effects other = Step(&core, From(kOther, 1, RequestVote{false, Term(1), LogPosition{}}));
  EXPECT_FALSE(std::get<RequestVoteReply>(other.send_after_persist.at(0).message).granted);
}

TEST_F(CoreTest, AVoteOfAnEarlierBootIsKept) {
  CoreStart start;
  start.hard_state = {Term(4), kPeer};
  Core core = MakeCore({kSelf, kPeer, kOther}, std::move(start));
  const Effects effects = Step(&core, From(kOther, 4, RequestVote{false, Term(4), LogPosition{}}));
  EXPECT_FALSE(std::get<RequestVoteReply>(effects.send_after_persist.at(0).message).granted);
  EXPECT_EQ(core.hard_state().voted_for, kPeer);
}

TEST_F(CoreTest, MessagesToOtherMembersAreIgnored) {
  Core core = MakeCore({kSelf, kPeer, kOther});
  const RequestVote request{false, Term(9), LogPosition{}};
  EXPECT_TRUE(DoesNothing(Step(&core, From(kSelf, 9, request))));
  Envelope astray = From(kPeer, 9, request);
  astray.to = kOther;
  EXPECT_TRUE(DoesNothing(Step(&core, astray)));
  EXPECT_EQ(core.current_term(), Term(0));
}

TEST_F(CoreTest, PublishesAndReadsAreRefusedWithoutALeader) {
  Core core = MakeCore({kSelf, kPeer, kOther});
  Effects effects = Step(&core, Publish{{{PublishId(1), "a"}}});
  ASSERT_EQ(effects.refused.size(), 1u);
  EXPECT_EQ(effects.refused[0].reason, RefusalReason::kNoLeader);
  effects = Step(&core, ReadRequest{ReadId(1)});
  ASSERT_EQ(effects.reads.size(), 1u);
  EXPECT_FALSE(effects.reads[0].granted);
}

TEST_F(CoreTest, AFollowerAcknowledgesAndAppliesOnlyDurableEntries) {
  Core core = MakeCore({kSelf, kPeer, kOther});
  auto entry = std::make_shared<Entry>();
  entry->term = Term(1);
  entry->index = Index(1);
  Effects effects = Step(&core, From(kPeer, 1, AppendEntries{LogPosition{}, Index(1), {entry}}));
  EXPECT_EQ(effects.append.size(), 1u);
  EXPECT_TRUE(effects.apply.empty());  // committed, but not durable here
  ASSERT_EQ(effects.send_after_persist.size(), 1u);
  const auto& reply = std::get<AppendEntriesReply>(effects.send_after_persist[0].message);
  EXPECT_TRUE(reply.success);
  EXPECT_EQ(reply.match_index, Index(1));
  effects = Step(&core, Persisted{effects.write});
  EXPECT_EQ(effects.apply.size(), 1u);
}

// The core has asked the disk for entries for a peer. Then an answer shows that the peer needs only
// later ones.
TEST_F(CoreTest, AnOutdatedFetchIsReplaced) {
  CoreStart start;
  start.hard_state = {Term(1), std::nullopt};
  start.log = Log({}, {{Term(1), Index(1)}}, Index(10), {});  // all entries are only on disk
  start.applied = Index(10);
  Core core = MakeCore({kSelf, kPeer}, std::move(start));
  PastLeaderDue(&core);
  Effects effects = Step(&core, From(kPeer, 1, RequestVoteReply{true, Term(2), true}));
  Step(&core, Persisted{effects.write});
  Step(&core, From(kPeer, 2, RequestVoteReply{false, Term(2), true}));
  ASSERT_EQ(core.role(), Role::kLeader);

  Step(&core, From(kPeer, 2, AppendEntriesReply{false, {}, Index(10), {Term(1), Index(4)}}));
  effects = Step(&core, From(kPeer, 2, AppendEntriesReply{true, Index(4), {}, {}}));
  ASSERT_EQ(effects.fetches.size(), 1u);
  EXPECT_EQ(effects.fetches[0].from, Index(5));
  // A late answer: the peer has all entries up to 8.
  effects = Step(&core, From(kPeer, 2, AppendEntriesReply{true, Index(8), {}, {}}));
  ASSERT_EQ(effects.fetches.size(), 1u);
  EXPECT_EQ(effects.fetches[0].from, Index(9));

  const auto entry = [](uint64_t index) {
    auto made = std::make_shared<Entry>();
    made->term = Term(1);
    made->index = Index(index);
    return made;
  };
  EXPECT_TRUE(Step(&core, Fetched{kPeer, Index(5), {entry(5)}}).send_now.empty());
  effects = Step(&core, Fetched{kPeer, Index(9), {entry(9), entry(10)}});
  ASSERT_FALSE(effects.send_now.empty());
  EXPECT_EQ(std::get<AppendEntries>(effects.send_now[0].message).entries.size(), 2u);
}

TEST_F(CoreTest, TimeThatGoesBackIsIgnored) {
  Core core = MakeCore({kSelf, kPeer, kOther});
  PastLeaderDue(&core);
  const base::TimePoint due = core.next_due();
  now_ -= std::chrono::hours(1);
  EXPECT_TRUE(DoesNothing(Step(&core, Tick{})));
  EXPECT_EQ(core.next_due(), due);
}

// The leader has received messages of later boots of this member. This copy of the directory does
// not contain these boots.
TEST_F(CoreTest, AMemberWithAnOlderCopyOfItsDiskAbstainsAndMustEnd) {
  Core core = MakeCore({kSelf, kPeer, kOther});
  Heartbeat heartbeat;
  heartbeat.heard_boot = Boot(1);
  EXPECT_FALSE(Step(&core, From(kPeer, 1, heartbeat)).hard_state->abstaining);
  EXPECT_FALSE(core.has_later_boot());
  heartbeat.heard_boot = Boot(4);
  const Effects effects = Step(&core, From(kPeer, 1, heartbeat));
  ASSERT_TRUE(effects.hard_state.has_value());
  EXPECT_TRUE(effects.hard_state->abstaining);
  EXPECT_EQ(effects.hard_state->later_boot, Boot(4));
  EXPECT_TRUE(core.has_later_boot());
  EXPECT_FALSE(Step(&core, From(kPeer, 1, heartbeat)).hard_state.has_value()) << "once";
}

// The copy and the original were each booted the same number of times after the copy was made. So
// two boots have the same number.
TEST_F(CoreTest, AnOlderCopyOfADiskWithTheSameBootNumberMustEnd) {
  Core core = MakeCore({kSelf, kPeer, kOther});
  Heartbeat heartbeat;
  heartbeat.heard_boot = Boot(1);
  heartbeat.acknowledged = {Term(1), Index(3)};
  heartbeat.acknowledged_in = Boot(1);
  heartbeat.leader_commit = Index(2);
  // The member has all committed entries. But the leader still counts what the other boot has
  // acknowledged.
  Effects effects =
      Step(&core, From(kPeer, 1, AppendEntries{{}, Index(0), {MakeEntry(1, 1), MakeEntry(1, 2)}}));
  Step(&core, Persisted{effects.write});
  effects = Step(&core, From(kPeer, 1, heartbeat));
  EXPECT_TRUE(effects.hard_state->abstaining);
  EXPECT_TRUE(effects.acknowledged_is_gone);
  EXPECT_TRUE(core.has_later_boot());
  Step(&core, Persisted{effects.write});
  EXPECT_TRUE(core.hard_state().abstaining) << "it abstains until the process ends";
}

// The disk has lost its last writes. Or this is an older copy of the disk that was not booted
// since.
TEST_F(CoreTest, AMemberAbstainsIfItsLogLacksWhatAnEarlierBootAcknowledged) {
  CoreStart start;
  start.hard_state.current_term = Term(1);
  start.log.Append(MakeEntry(1, 1));
  start.log.Append(MakeEntry(1, 2));
  Core core = MakeCore({kSelf, kPeer, kOther}, std::move(start));
  Heartbeat heartbeat;
  heartbeat.acknowledged = {Term(1), Index(2)};
  EXPECT_FALSE(Step(&core, From(kPeer, 1, heartbeat)).hard_state.has_value())
      << "its log has entry 2";
  heartbeat.acknowledged = {Term(1), Index(3)};
  EXPECT_TRUE(Step(&core, From(kPeer, 1, heartbeat)).hard_state->abstaining);
  EXPECT_FALSE(core.has_later_boot());
  // Two things are not enough to end the abstention: to have all committed entries, and a heartbeat
  // that was sent before the leader knew of this boot.
  heartbeat.leader_commit = Index(2);
  Step(&core, From(kPeer, 1, AppendEntries{{Term(1), Index(2)}, Index(2), {}}));
  EXPECT_FALSE(Step(&core, From(kPeer, 1, heartbeat)).hard_state.has_value());
  heartbeat.heard_boot = Boot(1);
  EXPECT_FALSE(Step(&core, From(kPeer, 1, heartbeat)).hard_state.has_value());
  const Effects filled =
      Step(&core, From(kPeer, 1, AppendEntries{{Term(1), Index(2)}, Index(2), {MakeEntry(1, 3)}}));
  EXPECT_TRUE(core.hard_state().abstaining);
  Step(&core, Persisted{filled.write});
  EXPECT_FALSE(core.hard_state().abstaining) << "it has all acknowledged entries again";
}

// Under load, the log of a follower is always a little behind the leader's commit index.
TEST_F(CoreTest, AnAbstainingMemberVotesAgainEvenIfTheLeaderIsAhead) {
  CoreStart start;
  start.hard_state = {Term(1), std::nullopt};
  start.hard_state.abstaining = true;
  Core core = MakeCore({kSelf, kPeer, kOther}, std::move(start));
  Heartbeat heartbeat;
  heartbeat.heard_boot = Boot(1);
  for (uint64_t i = 1; i <= 2; ++i) {
    EXPECT_TRUE(core.hard_state().abstaining);
    heartbeat.leader_commit = Index(i + 1);
    Step(&core, From(kPeer, 1, heartbeat));
    const LogPosition before = core.log().last();
    const Effects effects =
        Step(&core, From(kPeer, 1, AppendEntries{before, Index(i + 1), {MakeEntry(1, i)}}));
    Step(&core, Persisted{effects.write});
  }
  EXPECT_FALSE(core.hard_state().abstaining) << "it has entry 2, which the first heartbeat named";
}

TEST_F(CoreTest, AnAbstainingMemberDoesNotVote) {
  CoreStart start;
  start.hard_state.current_term = Term(1);
  start.hard_state.abstaining = true;
  Core core = MakeCore({kSelf, kPeer, kOther}, std::move(start));
  const Envelope ballot = From(kOther, 2, RequestVote{false, Term(2), {Term(1), Index(9)}, true});
  const Effects effects = Step(&core, ballot);
  for (const auto& list : {effects.send_now, effects.send_after_persist}) {
    for (const Envelope& sent : list) {
      const auto* reply = std::get_if<RequestVoteReply>(&sent.message);
      EXPECT_TRUE(reply == nullptr || !reply->granted);
    }
  }
}

using CoreDeathTest = CoreTest;

TEST_F(CoreDeathTest, TwoLeadersInOneTermEndTheProcess) {
  Core core = MakeCore({kSelf, kPeer, kOther});
  Step(&core, From(kPeer, 1, Heartbeat{}));
  EXPECT_DEATH(Step(&core, From(kOther, 1, Heartbeat{})), "leader_");
}

TEST_F(CoreDeathTest, ASecondLeaderIsIgnoredIfTheFirstMayHaveGoneBack) {
  Core core = MakeCore({kSelf, kPeer, kOther});
  Step(&core, From(kPeer, 1, Heartbeat{}));
  Step(&core, PeerLost{kPeer});
  Step(&core, From(kOther, 1, Heartbeat{}));
  EXPECT_EQ(core.leader(), kPeer);
}

TEST_F(CoreDeathTest, ALogAheadOfItsTermEndsTheProcess) {
  auto entry = std::make_shared<Entry>();
  entry->term = Term(3);
  entry->index = Index(1);
  CoreStart start;
  start.hard_state.current_term = Term(2);
  start.log.Append(entry);
  EXPECT_DEATH(MakeCore({kSelf}, std::move(start)), "current_term");
}

// A leader may release its log before it has heard of this peer. Then a snapshot is the first
// message of its term (found by the simulator).
TEST_F(CoreTest, ASnapshotOfALaterTermAlsoBringsItsTerm) {
  CoreStart start;
  start.hard_state = {Term(7), kPeer};
  Core core = MakeCore({kSelf, kPeer, kOther}, std::move(start));
  const LogPosition position{Term(8), Index(40)};
  Effects effects = Step(&core, SnapshotArrived{position, 1});
  ASSERT_EQ(effects.staged.size(), 1u);
  EXPECT_TRUE(effects.staged[0].install);

  effects = Step(&core, SnapshotInstalled{true, position, core.configuration(), Index(1)});
  EXPECT_EQ(core.current_term(), Term(8));
  EXPECT_EQ(core.log().last(), position);
  ASSERT_TRUE(effects.hard_state.has_value());
  EXPECT_EQ(*effects.hard_state, (HardState{Term(8), std::nullopt}));
  EXPECT_EQ(effects.restart_log, position);
  EXPECT_EQ(effects.log_settled, position);
}

// The leader of three members in term 1. It has committed its first entry.
class LeaderTest : public CoreTest {
 protected:
  LeaderTest() : core_(MakeCore({kSelf, kPeer, kOther})) {
    PastLeaderDue(&core_);
    Effects effects = Step(&core_, From(kPeer, 0, RequestVoteReply{true, Term(1), true}));
    Step(&core_, Persisted{effects.write});
    effects = Step(&core_, From(kPeer, 1, RequestVoteReply{false, Term(1), true}));
    Step(&core_, Persisted{effects.write});
    Acknowledge(1);
    EXPECT_EQ(core_.commit_index(), Index(1));
    Step(&core_, Applied{Index(1), {}});
  }

  void Acknowledge(uint64_t index) {
    Step(&core_, From(kPeer, 1, AppendEntriesReply{true, Index(index), {}, {}}));
  }
  // Both peers answer heartbeats, and nothing else.
  void PassWithHeartbeats(int count) {
    for (int i = 0; i < count; ++i) {
      now_ = core_.next_due();
      Step(&core_, Tick{});
      for (NodeId peer : {kPeer, kOther}) Step(&core_, From(peer, 1, HeartbeatReply{}));
    }
  }

  Core core_;
};

TEST_F(LeaderTest, AFollowerWithoutALeaderReportsIt) {
  now_ += std::chrono::seconds(10);
  while (core_.role() == Role::kLeader) {
    Step(&core_, Tick{});
    now_ = core_.next_due();
  }
  EXPECT_EQ(core_.commit_wait(), CommitWait::kNoLeader);
  Step(&core_, From(kPeer, 9, Heartbeat{}));
  EXPECT_EQ(core_.commit_wait(), CommitWait::kNone);
}

TEST_F(LeaderTest, ReportsWhyNothingIsCommitted) {
  EXPECT_EQ(core_.commit_wait(), CommitWait::kNone);
  const Effects effects = Step(&core_, Publish{{{PublishId(1), "a"}}});
  PassWithHeartbeats(5);
  EXPECT_EQ(core_.commit_wait(), CommitWait::kNone);  // not reported after such a short time
  PassWithHeartbeats(6);
  EXPECT_EQ(core_.commit_wait(), CommitWait::kOwnDisk);
  Step(&core_, Persisted{effects.write});
  PassWithHeartbeats(11);  // the leader has given up the transfer by then
  EXPECT_EQ(core_.commit_wait(), CommitWait::kPeerDisk);
  Acknowledge(2);
  EXPECT_EQ(core_.commit_wait(), CommitWait::kNone);
}

// After a restart of the peer, its earlier acknowledgements do not count. But the leader tells the
// peer about them.
TEST_F(LeaderTest, RemembersWhatAnEarlierBootOfAPeerAcknowledged) {
  const auto told = [&] {
    now_ = core_.next_due();
    for (const Envelope& sent : Step(&core_, Tick{}).send_now) {
      const auto* heartbeat = std::get_if<Heartbeat>(&sent.message);
      if (sent.to == kPeer && heartbeat != nullptr) return *heartbeat;
    }
    return Heartbeat{};
  };
  EXPECT_EQ(told().acknowledged, (LogPosition{Term(1), Index(1)}));
  Envelope anew = From(kPeer, 1, HeartbeatReply{});
  anew.boot = Boot(2);
  Step(&core_, anew);
  const Heartbeat heartbeat = told();
  EXPECT_EQ(heartbeat.heard_boot, Boot(2));
  EXPECT_EQ(heartbeat.acknowledged, (LogPosition{Term(1), Index(1)}));
  EXPECT_EQ(heartbeat.acknowledged_in, Boot(1));
}

TEST_F(LeaderTest, ReportsWhenTheOldestWriteBegan) {
  EXPECT_EQ(core_.oldest_write_at(), std::nullopt);
  const base::TimePoint asked_at = now_;
  const Effects first = Step(&core_, Publish{{{PublishId(1), "a"}}});
  now_ += std::chrono::milliseconds(10);
  const Effects second = Step(&core_, Publish{{{PublishId(2), "b"}}});
  EXPECT_EQ(core_.oldest_write_at(), asked_at);
  Step(&core_, Persisted{first.write});
  EXPECT_EQ(core_.oldest_write_at(), now_);
  Step(&core_, Persisted{second.write});
  EXPECT_EQ(core_.oldest_write_at(), std::nullopt);
}

// A member without a state applies no entries. Its log must not grow in memory, because then the
// system would kill the process in the end.
TEST_F(CoreTest, ANodeWithoutAStateKeepsItsLogOnDiskOnly) {
  constexpr size_t kCacheBytes = 64 << 20;
  CoreStart start;
  start.state_lost = true;
  Core core = MakeCore({kSelf, kPeer, kOther}, std::move(start));
  for (uint64_t index = 1; index <= 4 * kCacheBytes >> 20; ++index) {
    auto entry = std::make_shared<Entry>();
    entry->term = Term(1);
    entry->index = Index(index);
    entry->command.assign(1 << 20, 'x');
    const LogPosition before = index == 1 ? LogPosition{} : LogPosition{Term(1), Index(index - 1)};
    const Effects effects =
        Step(&core, From(kPeer, 1, AppendEntries{before, Index(index), {std::move(entry)}}));
    Step(&core, Persisted{effects.write});
  }
  EXPECT_EQ(core.last_applied(), Index{});
  EXPECT_LE(core.log().bytes_in_memory(), 2 * kCacheBytes + (2 << 20));
}

// Many writes can wait for a leader. They must not be sent in a single message, because then the
// loss of this message would lose all of them.
TEST_F(CoreTest, AFollowerForwardsInParts) {
  Core core = MakeCore({kSelf, kPeer, kOther});
  Step(&core, From(kPeer, 1, Heartbeat{}));
  Publish publish;
  for (uint64_t id = 1; id <= 5; ++id) {
    publish.proposals.push_back({PublishId(id), std::string(400 << 10, 'x')});
  }
  std::vector<size_t> parts;
  for (const Envelope& sent : Step(&core, std::move(publish)).send_now) {
    parts.push_back(std::get<PublishForward>(sent.message).proposals.size());
  }
  EXPECT_EQ(parts, (std::vector<size_t>{2, 2, 1}));
}

// Entries that are no longer in memory are read from this member's own disk before they are
// applied.
TEST_F(CoreTest, EntriesThatLeftMemoryAreAppliedFromDisk) {
  CoreStart start;
  start.hard_state.current_term = Term(1);
  start.log = Log({}, {{Term(1), Index(1)}}, Index(4), {MakeEntry(1, 4)});
  start.state_lost = true;
  Core core = MakeCore({kSelf, kPeer, kOther}, std::move(start));
  Step(&core, From(kPeer, 1, AppendEntries{{Term(1), Index(4)}, Index(4), {}}));
  EXPECT_EQ(core.commit_index(), Index(4));

  Effects effects = Step(&core, SnapshotArrived{{Term(1), Index(2)}, 9});
  ASSERT_EQ(effects.staged.size(), 1u);
  EXPECT_TRUE(effects.staged[0].install);
  effects = Step(&core, SnapshotInstalled{true, {Term(1), Index(2)}, core.configuration(), {}});
  EXPECT_TRUE(effects.apply.empty());
  ASSERT_EQ(effects.fetches.size(), 1u);
  EXPECT_EQ(effects.fetches[0].peer, kSelf);
  EXPECT_EQ(effects.fetches[0].from, Index(3));
  effects = Step(&core, Fetched{kSelf, Index(3), {MakeEntry(1, 3), MakeEntry(1, 4)}});
  ASSERT_EQ(effects.apply.size(), 2u);
  EXPECT_EQ(effects.apply[1]->index, Index(4));
}

}  // namespace
}  // namespace raft::single
