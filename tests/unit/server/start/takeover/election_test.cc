// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/election.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/random.h"
#include "gmock/gmock.h"

namespace server {
namespace {

using Kind = ElectionStep::Kind;
using testing::HasSubstr;

Standing Voter(uint64_t id, uint64_t term, uint64_t index) {
  Standing standing;
  standing.set_cluster_id(1);
  standing.set_member_id(id);
  standing.set_process(id);
  standing.set_last_term(term);
  standing.set_last_index(index);
  standing.set_is_voter(true);
  return standing;
}

ElectionStep Decide(Standing own, std::vector<Standing> others,
                    std::vector<std::set<uint64_t>> voter_sets = {{1, 2, 3}}) {
  return DecideElection({.own = std::move(own),
                         .voter_sets = std::move(voter_sets),
                         .others = std::move(others),
                         .waits_for_all = false});
}

TEST(ElectionTest, TheTermCountsBeforeTheIndex) {
  EXPECT_EQ(Decide(Voter(1, 3, 10), {Voter(2, 2, 99)}).kind, Kind::kConvert);
  EXPECT_EQ(Decide(Voter(2, 2, 99), {Voter(1, 3, 10)}).kind, Kind::kWait);
}

TEST(ElectionTest, LearnersStrangersAndCopiesMakeNoMajority) {
  Standing stranger = Voter(2, 1, 1);
  stranger.set_cluster_id(2);
  EXPECT_THAT(Decide(Voter(1, 1, 9), {stranger, Voter(4, 1, 1)}).why, HasSubstr("minority"));
  Standing copy = Voter(2, 1, 1);
  EXPECT_EQ(Decide(Voter(1, 1, 9), {Voter(2, 1, 1), copy}).kind, Kind::kConvert) << "two addresses";
  copy.set_process(7);
  EXPECT_THAT(Decide(Voter(1, 1, 9), {Voter(2, 1, 1), copy}).why, HasSubstr("runs twice"));
}

TEST(ElectionTest, AnOpenChangeOfMembersNeedsBothMajorities) {
  const std::vector<std::set<uint64_t>> sets = {{1, 2, 3}, {1, 2, 3, 4}};
  EXPECT_EQ(Decide(Voter(1, 1, 9), {Voter(2, 1, 1)}, sets).kind, Kind::kWait);
  EXPECT_EQ(Decide(Voter(1, 1, 9), {Voter(2, 1, 1), Voter(4, 1, 1)}, sets).kind, Kind::kConvert);
}

TEST(ElectionTest, OnlyAClusterThatExpectsThisMemberIsFollowed) {
  Standing serving = Voter(2, 0, 0);
  serving.set_serves(true);
  const auto step = [&] { return Decide(Voter(1, 1, 9), {serving, Voter(3, 1, 1)}); };
  EXPECT_EQ(step().kind, Kind::kWait);
  serving.add_unbound(1);
  EXPECT_EQ(step().kind, Kind::kFollow);
  serving.set_first_state(1);
  EXPECT_THAT(step().why, HasSubstr("other data"));
  serving.set_first_state(77);
  serving.mutable_bound()->Swap(serving.mutable_unbound());
  EXPECT_THAT(step().why, HasSubstr("other data"));
  serving.add_removed(1);
  EXPECT_EQ(step().kind, Kind::kRefuse);
}

// Members crash, miss answers, and act on answers that are no longer true.
class Model {
 public:
  explicit Model(uint64_t seed) : random_(seed), members_(random_.Between(2, 5)) {
    std::set<uint64_t> voters;
    for (uint64_t id = 1; id <= members_.size(); ++id) voters.insert(id);
    std::vector<std::pair<uint64_t, uint64_t>> ends;
    for (const uint64_t id : voters) {
      ends.emplace_back(random_.Between(1, 2), random_.Between(1, 3));
      members_[id - 1] = {Voter(id, ends.back().first, ends.back().second), {voters}};
    }
    std::sort(ends.rbegin(), ends.rend());
    acknowledged_ = ends[ends.size() / 2];
  }

  // Lets one member hear another one, or decide.
  void Step(double faults) {
    ElectionView& member = members_[random_.Below(members_.size())];
    if (member.own.serves()) return;
    if (random_.Chance(faults / 20)) member.has_state = false;
    if (member.others.empty()) {
      for (const ElectionView& other : members_) {
        if (&other != &member && !random_.Chance(faults)) member.others.push_back(other.own);
      }
    } else if (!random_.Chance(faults)) {
      member.waits_for_all = random_.Chance(0.5);
      Act(DecideElection(member), &member);
      member.others.clear();
    }
  }

  bool AllServe() const {
    return std::ranges::all_of(members_, [](const ElectionView& m) { return m.own.serves(); });
  }

 private:
  void Act(const ElectionStep& step, ElectionView* member) {
    Standing& own = member->own;
    switch (step.kind) {
      case Kind::kConvert:
        member->has_state = true;
        break;
      case Kind::kStand:
        own.mutable_vote()->set_candidate(own.member_id());
        own.mutable_vote()->set_attempt(random_.Next());
        break;
      case Kind::kVote:
        *own.mutable_vote() = step.vote;
        break;
      case Kind::kWin:
        EXPECT_FALSE(std::exchange(has_winner_, true)) << "two winners";
        EXPECT_TRUE(member->has_state);
        EXPECT_GE(std::pair(own.last_term(), own.last_index()), acknowledged_);
        for (const uint64_t id : member->voter_sets[0]) own.add_unbound(id);
        [[fallthrough]];
      case Kind::kFollow:
        EXPECT_TRUE(has_winner_);
        own.set_serves(true);
        own.clear_vote();
        break;
      case Kind::kWait:
        break;
      case Kind::kRefuse:
        ADD_FAILURE() << step.why;
    }
  }

  base::Random random_;
  std::vector<ElectionView> members_;
  // The newest end of a log that a majority has reached.
  std::pair<uint64_t, uint64_t> acknowledged_;
  bool has_winner_ = false;
};

TEST(ElectionTest, OneMemberWithAllAcknowledgedWritesWinsWhateverIsLost) {
  for (uint64_t seed = 1; seed <= 1500 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Model model(seed);
    for (int i = 0; i < 300; ++i) model.Step(/*faults=*/0.5);
    for (int i = 0; i < 3000 && !model.AllServe(); ++i) model.Step(/*faults=*/0);
    EXPECT_TRUE(model.AllServe());
  }
}

}  // namespace
}  // namespace server
