// SPDX-License-Identifier: Apache-2.0
//
// The driver with its log writer, applier and tables: the outcomes of publishes and reads.

#include "raft/node/driver.h"

#include <optional>

#include "gtest/gtest.h"
#include "tests/unit/raft/node/virtual_cluster.h"

namespace raft {
namespace {

using Kind = PublishOutcome::Kind;
using std::chrono::milliseconds;
using std::chrono::seconds;

// The outcome of one call, which must end exactly once.
template <typename Outcome>
struct Ending {
  std::optional<Outcome> outcome;
  int times = 0;
};
using PublishEnding = std::shared_ptr<Ending<PublishOutcome>>;
using ReadEnding = std::shared_ptr<Ending<ReadOutcome>>;

PublishEnding PublishOn(VirtualCluster* cluster, NodeId member, std::string command,
                        base::Duration patience = seconds(60)) {
  auto ending = std::make_shared<Ending<PublishOutcome>>();
  WaitingPublish publish{std::move(command), cluster->ClockOf(member) + patience,
                         [ending](PublishOutcome outcome) {
                           ending->outcome = std::move(outcome);
                           ++ending->times;
                         }};
  EXPECT_TRUE(cluster->at(member).inbox.TryPush(&publish));
  return ending;
}

ReadEnding ReadOn(VirtualCluster* cluster, NodeId member, base::Duration patience = seconds(60)) {
  auto ending = std::make_shared<Ending<ReadOutcome>>();
  WaitingRead read{cluster->ClockOf(member) + patience, [ending](ReadOutcome outcome) {
                     ending->outcome = outcome;
                     ++ending->times;
                   }};
  EXPECT_TRUE(cluster->at(member).inbox.TryPush(&read));
  return ending;
}

void ExpectEnd(const PublishEnding& ending, Kind kind) {
  ASSERT_EQ(ending->times, 1);
  EXPECT_EQ(ending->outcome->kind, kind);
}

void ExpectEnd(const ReadEnding& ending, ReadOutcome outcome) {
  ASSERT_EQ(ending->times, 1);
  EXPECT_EQ(*ending->outcome, outcome);
}

NodeId Other(NodeId leader, uint64_t which = 1) {
  return NodeId((leader.value() - 1 + which) % 3 + 1);
}

TEST(Driver, PublishesWaitForABusyLogOnlyBriefly) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  Driver& driver = cluster.at(leader).driver;
  const Index before = driver.status().last_index;
  const base::TimePoint now = cluster.ClockOf(leader);
  // The log writer does not run, so the first write stays pending.
  for (const char* command : {"a", "b", "c"}) {
    PublishOn(&cluster, leader, command);
    driver.RunOnce(now);
    EXPECT_EQ(driver.status().last_index, before + 1);
  }
  EXPECT_LE(driver.next_due(), now + milliseconds(3));
  driver.RunOnce(now + milliseconds(3));
  EXPECT_EQ(driver.status().last_index, before + 3);
}

TEST(Driver, APublishThatExpiresBehindABusyLogDoesNotBlameTheLeader) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  std::vector<PublishEnding> late;
  VirtualMember& member = cluster.at(leader);
  // Deadlines are checked in one of these milliseconds. A write is pending in each of them.
  for (int i = 0; i < 60; ++i) {
    PublishOn(&cluster, leader, "a");
    member.driver.RunOnce(cluster.ClockOf(leader));
    cluster.StandStill(milliseconds(1));
    late.push_back(PublishOn(&cluster, leader, "late", -seconds(1)));
    cluster.Settle();
  }
  cluster.Run(seconds(1));
  for (const PublishEnding& ending : late) ExpectEnd(ending, Kind::kTimedOut);
}

TEST(Driver, APublishOnAnyMemberIsAppliedOnAllAndAnsweredThere) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  const PublishEnding on_leader = PublishOn(&cluster, leader, "a");
  cluster.Settle();
  const PublishEnding on_follower = PublishOn(&cluster, Other(leader), "b");
  cluster.Settle();
  // The follower answers after it has applied the entry. The leader's next message tells it that
  // the entry is committed.
  cluster.Run(milliseconds(300));
  ExpectEnd(on_leader, Kind::kApplied);
  EXPECT_EQ(on_leader->outcome->result.response, "done a");
  ExpectEnd(on_follower, Kind::kApplied);
  EXPECT_EQ(on_follower->outcome->result.response, "done b");
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_EQ(cluster.at(NodeId(id)).machine.commands(), (std::vector<std::string>{"a", "b"}));
    EXPECT_TRUE(cluster.at(NodeId(id)).machine.in_order());
  }
}

TEST(Driver, PendingWritesShareOneSync) {
  VirtualCluster cluster(1);
  const NodeId leader = cluster.AwaitLeader();
  cluster.at(leader).journal.Take();
  std::vector<PublishEnding> endings;
  for (int i = 0; i < 50; ++i) endings.push_back(PublishOn(&cluster, leader, "x"));
  cluster.Settle();
  const std::vector<std::string> done = cluster.at(leader).journal.Take();
  EXPECT_EQ(std::count(done.begin(), done.end(), "sync"), 1);
  for (const PublishEnding& ending : endings) ExpectEnd(ending, Kind::kApplied);
}

TEST(Driver, WithoutALeaderAPublishWaitsForOneUntilItsDeadline) {
  VirtualCluster cluster(3);
  const PublishEnding early = PublishOn(&cluster, NodeId(1), "early");
  const NodeId leader = cluster.AwaitLeader();
  cluster.Run(milliseconds(300));
  ExpectEnd(early, Kind::kApplied);

  cluster.CutOff(leader);
  cluster.CutOff(Other(leader));
  cluster.Run(seconds(5));
  const PublishEnding alone = PublishOn(&cluster, Other(leader, 2), "alone", seconds(1));
  const ReadEnding read = ReadOn(&cluster, Other(leader, 2), seconds(1));
  cluster.Run(seconds(2));
  ExpectEnd(alone, Kind::kNoLeader);
  ExpectEnd(read, ReadOutcome::kNoLeader);
}

TEST(Driver, APublishWaitsForTheConnectionToTheLeader) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  const NodeId follower = Other(leader);
  cluster.Cut(follower, leader);
  cluster.at(follower).transport.connected = false;
  const PublishEnding ending = PublishOn(&cluster, follower, "x");
  cluster.Run(milliseconds(150));
  EXPECT_EQ(ending->times, 0);
  cluster.Heal();
  cluster.at(follower).transport.connected = true;
  cluster.Run(milliseconds(300));
  ExpectEnd(ending, Kind::kApplied);
}

TEST(Driver, ACallWithoutAResultTimesOutAtItsDeadline) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  cluster.CutOff(leader);
  const PublishEnding lost = PublishOn(&cluster, leader, "x", milliseconds(200));
  const ReadEnding read = ReadOn(&cluster, leader, milliseconds(200));
  cluster.Run(milliseconds(400));  // the leader has not noticed yet that it is disconnected
  ExpectEnd(lost, Kind::kTimedOut);
  ExpectEnd(read, ReadOutcome::kTimedOut);
}

// etcd's Go client sends a write again if it gets a timeout before its own deadline.
TEST(Driver, ATimeoutIsNeverAnsweredBeforeTheDeadline) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  cluster.CutOff(leader);
  const base::TimePoint begin = cluster.now();
  for (int i = 0; i < 100; ++i) {
    const base::Duration patience = milliseconds(100) + std::chrono::microseconds(337 * i);
    const PublishEnding lost = PublishOn(&cluster, leader, "x", patience);
    const ReadEnding read = ReadOn(&cluster, leader, patience);
    const base::TimePoint deadline = cluster.now() + patience;
    while (lost->times == 0 || read->times == 0) {
      cluster.Run(std::chrono::microseconds(500));
      const bool early = cluster.now() < deadline && lost->times + read->times > 0;
      EXPECT_FALSE(early) << i;
      ASSERT_LT(cluster.now(), deadline + milliseconds(100)) << i;
    }
    if (cluster.now() > begin + milliseconds(700)) break;  // before the leader steps down
  }
}

// A write may wait in a network buffer until its client has given up. Then it must not be appended,
// because the client may have sent it to another member.
TEST(Driver, AForwardThatArrivesAfterItsDeadlineIsNotAppended) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  const NodeId follower = Other(leader);
  cluster.DelayFrom(follower);
  const PublishEnding late = PublishOn(&cluster, follower, "late", milliseconds(200));
  const PublishEnding patient = PublishOn(&cluster, follower, "patient");
  cluster.Run(milliseconds(300));
  ExpectEnd(late, Kind::kTimedOut);
  EXPECT_EQ(patient->times, 0);
  cluster.DeliverDelayed();
  cluster.Run(milliseconds(300));
  ExpectEnd(patient, Kind::kApplied);
  EXPECT_EQ(cluster.at(leader).machine.commands(), std::vector<std::string>{"patient"});
}

// The clocks of two machines are independent.
TEST(Driver, TheLeaderChecksDeadlinesDespiteDifferentClocks) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  ASSERT_NE(cluster.ClockOf(leader), cluster.ClockOf(Other(leader)));
  const PublishEnding in_time = PublishOn(&cluster, Other(leader), "in time", milliseconds(200));
  cluster.Run(milliseconds(150));
  ExpectEnd(in_time, Kind::kApplied);
}

TEST(Driver, AWriteThatWaitedForALeaderPastItsDeadlineIsNotAppended) {
  VirtualCluster cluster(1);
  const NodeId leader = cluster.AwaitLeader();
  const PublishEnding late = PublishOn(&cluster, leader, "late", milliseconds(200));
  cluster.StandStill(milliseconds(201));
  cluster.Run(milliseconds(300));
  ExpectEnd(late, Kind::kTimedOut);
  EXPECT_TRUE(cluster.at(leader).machine.commands().empty());
}

TEST(Driver, AForwardedPublishThatWasLostGoesToTheNextLeader) {
  VirtualCluster cluster(3);
  const NodeId old_leader = cluster.AwaitLeader();
  cluster.CutOff(old_leader);
  const PublishEnding forwarded = PublishOn(&cluster, Other(old_leader), "forwarded");
  cluster.Run(seconds(5));
  ExpectEnd(forwarded, Kind::kApplied);
  EXPECT_EQ(cluster.at(Other(old_leader)).machine.commands(),
            std::vector<std::string>{"forwarded"});
}

TEST(Driver, APublishThatWasLostWithItsLeaderIsDropped) {
  VirtualCluster cluster(3);
  const NodeId old_leader = cluster.AwaitLeader();
  cluster.CutOff(old_leader);
  const PublishEnding lost = PublishOn(&cluster, old_leader, "lost");
  cluster.Run(milliseconds(100));
  EXPECT_EQ(lost->times, 0);
  const NodeId new_leader = cluster.AwaitLeader();
  ASSERT_NE(new_leader, old_leader);
  const PublishEnding kept = PublishOn(&cluster, new_leader, "kept");
  cluster.Run(milliseconds(300));
  ExpectEnd(kept, Kind::kApplied);
  cluster.Heal();
  cluster.Run(seconds(5));
  ExpectEnd(lost, Kind::kDropped);
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_EQ(cluster.at(NodeId(id)).machine.commands(), (std::vector<std::string>{"kept"}));
  }
}

TEST(Driver, AReadOnAnyMemberWaitsForTheReadIndex) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  const PublishEnding publish = PublishOn(&cluster, leader, "a");
  cluster.Settle();
  ExpectEnd(publish, Kind::kApplied);
  const ReadEnding on_leader = ReadOn(&cluster, leader);
  const ReadEnding on_follower = ReadOn(&cluster, Other(leader));
  cluster.Run(milliseconds(300));
  ExpectEnd(on_leader, ReadOutcome::kReady);
  ExpectEnd(on_follower, ReadOutcome::kReady);
  EXPECT_EQ(cluster.at(Other(leader)).machine.commands().size(), 1u);
}

TEST(Driver, AReadWaitsForTheConnectionToTheLeader) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  const NodeId follower = Other(leader);
  cluster.Cut(follower, leader);
  cluster.at(follower).transport.connected = false;
  const ReadEnding ending = ReadOn(&cluster, follower);
  cluster.Run(milliseconds(60));
  EXPECT_EQ(ending->times, 0);
  cluster.Heal();
  cluster.at(follower).transport.connected = true;
  // A request that was lost would be repeated only after 300 ms.
  cluster.Run(milliseconds(60));
  ExpectEnd(ending, ReadOutcome::kReady);
}

TEST(Driver, AReadThatArrivesDuringARequestIsRequestedRightAfterIt) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  cluster.DelayFrom(leader);
  const ReadEnding first = ReadOn(&cluster, Other(leader));
  cluster.Run(milliseconds(1));
  const ReadEnding second = ReadOn(&cluster, Other(leader));
  cluster.Run(milliseconds(1));
  cluster.DeliverDelayed();
  cluster.Run(milliseconds(1));
  ExpectEnd(first, ReadOutcome::kReady);
  ExpectEnd(second, ReadOutcome::kReady);
}

TEST(Driver, AReadIsSentAgainToTheNextLeader) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  cluster.CutOff(leader);
  const ReadEnding read = ReadOn(&cluster, Other(leader));
  cluster.Run(milliseconds(200));
  EXPECT_EQ(read->times, 0);
  cluster.AwaitLeader();
  cluster.Run(milliseconds(500));
  ExpectEnd(read, ReadOutcome::kReady);
}

TEST(Driver, RefusesPublishesAboveTheLimit) {
  NodeOptions options;
  options.inbox_publishes_max = 5;
  VirtualCluster cluster(3, options);
  std::vector<PublishEnding> endings;
  for (int round = 0; round < 4; ++round) {  // there is no leader yet, so all of them wait
    for (int i = 0; i < 2; ++i) endings.push_back(PublishOn(&cluster, NodeId(1), "x"));
    cluster.at(NodeId(1)).Turn(cluster.ClockOf(NodeId(1)));
  }
  int refused = 0;
  for (const PublishEnding& ending : endings) {
    if (ending->times == 1 && ending->outcome->kind == Kind::kRefused) ++refused;
  }
  EXPECT_EQ(refused, 3);
}

TEST(Driver, EveryCallIsAnsweredWhenItStops) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  cluster.CutOff(leader);
  VirtualMember& member = cluster.at(leader);
  const PublishEnding proposed = PublishOn(&cluster, leader, "proposed");
  const ReadEnding read = ReadOn(&cluster, leader);
  member.Turn(cluster.ClockOf(member.self));
  const PublishEnding in_inbox = PublishOn(&cluster, leader, "not looked at");
  const ReadEnding read_in_inbox = ReadOn(&cluster, leader);
  member.driver.StopAll();
  while (member.answers.RunSome() || member.reads.RunSome()) continue;
  ExpectEnd(proposed, Kind::kUnknown);
  ExpectEnd(read, ReadOutcome::kStopped);
  ExpectEnd(in_inbox, Kind::kDropped);
  ExpectEnd(read_in_inbox, ReadOutcome::kStopped);
}

// After a pause of the whole machine, no election begins, and the disk does not count as slow.
TEST(Driver, APauseOfTheMachineDoesNotCauseAnElection) {
  NodeOptions options;
  options.disk_stall_max = seconds(20);
  VirtualCluster cluster(3, options);
  const NodeId leader = cluster.AwaitLeader();
  const Term term = cluster.at(leader).driver.core().current_term();
  for (int i = 0; i < 5; ++i) {
    cluster.Run(milliseconds(700));
    const PublishEnding under_way = PublishOn(&cluster, leader, "a");
    // The write was requested, but is not done.
    cluster.at(leader).driver.RunOnce(cluster.ClockOf(leader));
    cluster.StandStill(seconds(30));
    cluster.Run(seconds(3));
    ExpectEnd(under_way, Kind::kApplied);
    for (uint64_t id = 1; id <= 3; ++id) {
      EXPECT_EQ(cluster.at(NodeId(id)).driver.core().current_term(), term);
      EXPECT_EQ(cluster.at(NodeId(id)).driver.core().leader(), leader);
    }
  }
}

// A member that always runs late, because it gets too little CPU time, still stands for election
// when there is no leader.
TEST(Driver, AMemberThatAlwaysRunsLateStillStands) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  const Term term = cluster.at(leader).driver.core().current_term();
  cluster.CutOff(leader);
  for (int i = 0; i < 40; ++i) {
    cluster.StandStill(milliseconds(400));
    cluster.Settle();
  }
  EXPECT_GT(cluster.at(Other(leader)).driver.core().current_term(), term);
}

TEST(Driver, ReportsItsStatus) {
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  const NodeStatus status = cluster.at(leader).driver.status();
  EXPECT_EQ(status.role, Role::kLeader);
  EXPECT_EQ(status.leader, leader);
  EXPECT_EQ(status.self, leader);
  EXPECT_EQ(status.commit_index, status.applied_index);
  EXPECT_GE(status.commit_index, Index(1));
  ASSERT_FALSE(cluster.at(leader).statuses.empty());
  EXPECT_EQ(cluster.at(leader).statuses.back().role, Role::kLeader);
  cluster.CutOff(leader);
  cluster.Run(seconds(5));
  EXPECT_EQ(cluster.at(leader).driver.status().leader, kNobody);
  EXPECT_GT(cluster.at(leader).driver.status().leader_lost_at, status.leader_lost_at);
}

std::vector<ElectionState> StatesOf(const VirtualMember& member) {
  std::vector<ElectionState> states;
  for (const RoleChange& change : member.driver.details().changes) states.push_back(change.state);
  return states;
}

TEST(Driver, RemembersEachStepOfAnElection) {
  VirtualCluster cluster(3);
  const base::TimePoint start = cluster.now();
  const NodeId leader = cluster.AwaitLeader();
  EXPECT_EQ(StatesOf(cluster.at(leader)),
            (std::vector<ElectionState>{{Role::kFollower, Term(0), kNobody, kNobody},
                                        {Role::kPreCandidate, Term(0), kNobody, kNobody},
                                        {Role::kCandidate, Term(1), leader, kNobody},
                                        {Role::kLeader, Term(1), leader, leader}}));
  EXPECT_EQ(StatesOf(cluster.at(Other(leader))),
            (std::vector<ElectionState>{{Role::kFollower, Term(0), kNobody, kNobody},
                                        {Role::kFollower, Term(1), leader, kNobody},
                                        {Role::kFollower, Term(1), leader, leader}}));

  PublishOn(&cluster, leader, "a write");
  cluster.Run(seconds(5));
  const std::vector<RoleChange> changes = cluster.at(leader).driver.details().changes;
  ASSERT_EQ(changes.size(), 4u);
  EXPECT_EQ(changes[0].at, cluster.ClockOf(leader) - (cluster.now() - start));
  EXPECT_GE(changes[1].at - changes[0].at, NodeOptions().election_timeout);
}

TEST(Driver, RemembersAStateThatEndsWithinItsBatch) {
  VirtualCluster cluster(3);
  VirtualMember& member = cluster.at(NodeId(1));
  for (const uint64_t sender : {2, 3}) {
    Envelope heartbeat = {NodeId(sender), member.self, Term(sender), Boot(), Heartbeat{}};
    ASSERT_TRUE(member.inbox.TryPush(&heartbeat));
  }
  member.driver.RunOnce(cluster.ClockOf(member.self));
  EXPECT_EQ(StatesOf(member),
            (std::vector<ElectionState>{{Role::kFollower, Term(0), kNobody, kNobody},
                                        {Role::kFollower, Term(2), kNobody, NodeId(2)},
                                        {Role::kFollower, Term(3), kNobody, NodeId(3)}}));
}

TEST(Driver, ShowsTheOneClockThatRuns) {
  const NodeOptions options;
  VirtualCluster cluster(3);
  const NodeId leader = cluster.AwaitLeader();
  // Long enough to pass checks of the quorum, which are no heartbeats.
  for (int i = 0; i < 100; ++i) {
    cluster.Run(milliseconds(30));
    const NodeDetails leads = cluster.at(leader).driver.details();
    EXPECT_EQ(leads.leader_due, base::kForever);
    EXPECT_GT(leads.heartbeat_due, cluster.ClockOf(leader));
    EXPECT_LE(leads.heartbeat_due, cluster.ClockOf(leader) + options.heartbeat_interval);

    const NodeDetails follows = cluster.at(Other(leader)).driver.details();
    const base::Duration left = follows.leader_due - cluster.ClockOf(Other(leader));
    EXPECT_EQ(follows.heartbeat_due, base::kForever);
    EXPECT_GE(left, options.election_timeout - options.heartbeat_interval);
    EXPECT_LE(left, 2 * options.election_timeout);
  }
}

}  // namespace
}  // namespace raft
