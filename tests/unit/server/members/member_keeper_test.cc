// SPDX-License-Identifier: Apache-2.0

#include "server/members/member_keeper.h"

#include "gtest/gtest.h"
#include "proto/membership_change.pb.h"
#include "tests/unit/server/api/services_fixture.h"

namespace server {
namespace {

constexpr base::Duration kTurn = std::chrono::milliseconds(300);

// Member 1 is the leader of three voters.
class MemberKeeperTest : public testing::Test {
 protected:
  MemberKeeperTest() {
    for (uint64_t id : {1, 2, 3}) Add(id);
    state_.known.index = raft::Index(7);
    replica_.node.self = raft::NodeId(1);
    replica_.node.leader = raft::NodeId(1);
    replica_.outcome.kind = PublishOutcome::Kind::kLearnerNotReady;
  }

  Member& Add(uint64_t id) {
    Member& member = state_.known.members[id];
    member.id = id;
    member.name = "m" + std::to_string(id);
    member.peer_urls = {"http://h:" + std::to_string(id)};
    member.data_dir_uuid = "uuid" + std::to_string(id);
    heard_[id] = member.data_dir_uuid;
    connected_.insert(id);
    return member;
  }

  Member& AddThatWaits(uint64_t id) {
    Member& member = Add(id);
    member.is_learner = true;
    member.votes_when_ready = true;
    return member;
  }

  void LoseSightOf(uint64_t id) {
    heard_.erase(id);
    connected_.erase(id);
  }

  MemberKeeper::Parts Parts() {
    return {.replica = &replica_,
            .state = &state_,
            .changer = &changer_,
            .book = &book_,
            .transfers = &transfers_,
            .clock = &clock_,
            .identity = {.cluster_id = 9, .self = 1, .data_dir_uuid = "uuid1", .peer_urls = {}},
            .set_peers = [](const auto&) {},
            .connected = [this](uint64_t id) { return connected_.count(id) > 0; },
            .connected_uuid = [this](uint64_t id) -> std::optional<std::string> {
              const auto found = heard_.find(id);
              if (found == heard_.end()) return std::nullopt;
              return found->second;
            },
            .on_configuration = [](const Membership&) {},
            .on_removed = [](const std::string&) {}};
  }

  // Returns the changes that are proposed in this number of turns.
  std::vector<datum::membership::MembershipChange> Tried(int turns) {
    replica_.changes.clear();
    for (int turn = 0; turn < turns; ++turn) {
      keeper_.RunOnce(clock_.now);
      clock_.now += kTurn;
    }
    std::vector<datum::membership::MembershipChange> tried;
    for (const auto& [command, based_on] : replica_.changes) {
      const auto decoded = raft::DecodeConfigurationCommand(command);
      tried.emplace_back();
      EXPECT_TRUE(tried.back().ParseFromString(std::string(decoded->payload)));
    }
    return tried;
  }

  std::set<uint64_t> Promoted(int turns) {
    std::set<uint64_t> promoted;
    for (const auto& change : Tried(turns)) promoted.insert(change.promote());
    return promoted;
  }

  // Returns the log lines of this number of turns.
  std::string Said(int turns) {
    testing::internal::CaptureStderr();
    Tried(turns);
    return testing::internal::GetCapturedStderr();
  }

  FakeClock clock_;
  FakeReplica replica_;
  FakeState state_;
  ConfigurationChanger changer_{&replica_, &state_, &clock_};
  PeerBook book_{1, {}};
  Transfers transfers_;
  std::map<uint64_t, std::string> heard_;
  std::set<uint64_t> connected_;
  MemberKeeper keeper_{"m1", Parts()};
};

size_t Count(const std::string& text, const std::string& part) {
  size_t count = 0;
  for (size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++count;
  return count;
}

TEST_F(MemberKeeperTest, HealthyMembersAreNotChanged) {
  Add(4).is_learner = true;
  EXPECT_TRUE(Tried(3).empty());
}

TEST_F(MemberKeeperTest, RaftGetsAListedMemberThatItLacks) {
  Add(4).is_learner = true;
  state_.known.differs_from_raft = true;
  ASSERT_EQ(Tried(1).size(), 1u);
  const auto& [command, based_on] = replica_.changes.front();
  EXPECT_EQ(raft::DecodeConfigurationCommand(command)->configuration, state_.known.configuration());
}

TEST_F(MemberKeeperTest, WaitsEndWithTheRemovalOrAtTheirDeadline) {
  std::vector<bool> answers;
  const auto note = [&](bool removed) { answers.push_back(removed); };
  keeper_.AwaitRemoval(clock_.now + 9 * kTurn, note);
  keeper_.AwaitRemoval(clock_.now + kTurn, note);
  Tried(1);
  EXPECT_TRUE(answers.empty());
  Tried(1);
  keeper_.OnRefused(kRemovedText);
  Tried(2);
  EXPECT_EQ(answers, (std::vector{false, true}));
}

TEST_F(MemberKeeperTest, OnlyTheLeaderPromotes) {
  AddThatWaits(4);
  replica_.node.leader = raft::NodeId(2);
  EXPECT_TRUE(Tried(3).empty());
  replica_.node.leader = raft::NodeId(1);
  EXPECT_EQ(Promoted(1), std::set<uint64_t>{4});
}

TEST_F(MemberKeeperTest, ALaggingLearnerDoesNotBlockOthers) {
  AddThatWaits(4);
  AddThatWaits(5);
  EXPECT_EQ(Promoted(2), (std::set<uint64_t>{4, 5}));
  EXPECT_EQ(Promoted(2), (std::set<uint64_t>{4, 5})) << "the keeper tries again";
}

TEST_F(MemberKeeperTest, ADisconnectedOrNewLearnerIsNotPromoted) {
  AddThatWaits(4);
  AddThatWaits(5);
  AddThatWaits(6).name = "";
  LoseSightOf(4);
  EXPECT_EQ(Promoted(4), std::set<uint64_t>{5});
  heard_[4] = "uuid4";
  EXPECT_EQ(Promoted(4), std::set<uint64_t>{5}) << "the member receives no messages";
  connected_.insert(4);
  EXPECT_EQ(Promoted(4), (std::set<uint64_t>{4, 5}));
}

TEST_F(MemberKeeperTest, AMemberThatCannotBeBoundDoesNotBlockOthers) {
  Add(4).data_dir_uuid = "";
  Add(5).data_dir_uuid = "";
  AddThatWaits(6);
  std::set<uint64_t> bound;
  std::set<uint64_t> promoted;
  for (const auto& change : Tried(3)) {
    (change.has_bind() ? bound : promoted)
        .insert(change.has_bind() ? change.bind().id() : change.promote());
  }
  EXPECT_EQ(bound, (std::set<uint64_t>{4, 5}));
  EXPECT_EQ(promoted, std::set<uint64_t>{6});
}

TEST_F(MemberKeeperTest, LogsOnceWhyALearnerIsNotPromoted) {
  AddThatWaits(4);
  AddThatWaits(5);
  LoseSightOf(5);
  AddThatWaits(6).name = "";
  EXPECT_EQ(Count(Said(20), "learner not promoted yet"), 0u) << "the line is not logged at once";
  const std::string said = Said(60);
  EXPECT_EQ(Count(said, "learner not promoted yet"), 3u) << said;
  EXPECT_EQ(Count(said, "member=\"m4(4)\" cause=\"its log is too far behind"), 1u) << said;
  EXPECT_EQ(Count(said, "member=\"m5(5)\" cause=\"it has not connected to the leader"), 1u) << said;
  EXPECT_EQ(Count(said, "(6)\" cause=\"it has not been started"), 1u) << said;
}

TEST_F(MemberKeeperTest, OnlyAVoterLogsThatItVotesAgain) {
  replica_.node.abstaining = true;
  EXPECT_EQ(Count(Said(2), "abstaining from voting"), 1u);
  replica_.node.abstaining = false;
  EXPECT_EQ(Count(Said(2), "votes again"), 1u);
  replica_.node.abstaining = true;
  Said(2);
  replica_.node.abstaining = false;
  state_.known.members[1].is_learner = true;
  const std::string said = Said(2);
  EXPECT_EQ(Count(said, "acknowledged entries complete"), 1u) << said;
  EXPECT_EQ(Count(said, "votes again"), 0u) << said;
}

}  // namespace
}  // namespace server
