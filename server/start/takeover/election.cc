// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/election.h"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "store/backup/first_state.h"

namespace server {
namespace {

using datum::takeover::Vote;
using Kind = ElectionStep::Kind;

bool IsSame(const Vote& a, const Vote& b) {
  return a.candidate() == b.candidate() && a.attempt() == b.attempt();
}

bool Stands(const Standing& member) { return member.vote().candidate() == member.member_id(); }

std::pair<uint64_t, uint64_t> EndOfLog(const Standing& member) {
  return {member.last_term(), member.last_index()};
}

// The greatest is the best candidate. No two members are equal.
auto RankOf(const Standing& member) {
  return std::make_tuple(EndOfLog(member), member.commit(), member.member_id());
}

ElectionStep WaitFor(uint64_t id, const char* what) {
  return {Kind::kWait, absl::StrCat("member ", base::Hex(id), " ", what)};
}

class Election {
 public:
  explicit Election(const ElectionView& view) : view_(view), own_(view.own) {}

  ElectionStep Decide() {
    present_[own_.member_id()] = &own_;
    for (const Standing& other : view_.others) {
      if (other.cluster_id() != own_.cluster_id()) continue;
      if (std::ranges::contains(other.removed(), own_.member_id())) {
        return {Kind::kRefuse, "member " + base::Hex(own_.member_id()) +
                                   " has been permanently removed from the cluster"};
      }
      if (present_.emplace(other.member_id(), &other).first->second->process() != other.process()) {
        return WaitFor(other.member_id(), "runs twice, on copies of one directory; stop one");
      }
      if (BeganWithOtherData(other)) {
        return WaitFor(
            other.member_id(),
            "began with other data. Stop all members, move their directories aside, and restore "
            "them from the same backup. To join with that data instead, move member/ away");
      }
    }
    if (const std::optional<ElectionStep> step = BesideServingMembers()) return *step;
    if (Stands(own_)) return AsCandidate();
    return own_.vote().candidate() == 0 ? WithoutVote() : AsVoter();
  }

 private:
  // Restored members have equal logs, whatever backup each came from, so the hashes of the backups
  // are compared. A member that has voted has compared them already, and the winner may need it.
  bool BeganWithOtherData(const Standing& other) const {
    return own_.vote().candidate() == 0 && own_.first_state() != 0 && other.first_state() != 0 &&
           own_.first_state() != other.first_state();
  }

  // Nothing if no member serves.
  std::optional<ElectionStep> BesideServingMembers() const {
    std::optional<ElectionStep> step;
    for (const auto& [id, member] : present_) {
      if (!member->serves()) continue;
      if (member->first_state() == store::kEmptyFirstState ||
          std::ranges::contains(member->bound(), own_.member_id())) {
        return WaitFor(id,
                       "serves other data in this cluster. To restore a backup, stop all members, "
                       "move each member/ aside, and put the restored one there. To join with that "
                       "data, move member/ away");
      }
      if (std::ranges::contains(member->unbound(), own_.member_id())) step = {Kind::kFollow};
      if (!step.has_value()) step = WaitFor(id, "runs Datum, and does not know this member yet");
    }
    return step;
  }

  ElectionStep AsCandidate() const {
    if (!view_.has_state) return {Kind::kConvert};
    if (IsMajority([&](const Standing& member) { return IsSame(member.vote(), own_.vote()); })) {
      return {Kind::kWin};
    }
    const Standing* const best = Best(Stands);
    return best == &own_ ? ElectionStep{Kind::kWait, "a majority has not voted for this member yet"}
                         : ElectionStep{Kind::kVote};
  }

  // Only the candidate knows whether it has won. So the vote stays until it has given up.
  ElectionStep AsVoter() const {
    const auto candidate = present_.find(own_.vote().candidate());
    if (candidate == present_.end()) {
      return WaitFor(own_.vote().candidate(), "has the vote of this member, and is down; start it");
    }
    if (!IsSame(candidate->second->vote(), own_.vote())) return {Kind::kVote};
    return WaitFor(candidate->first, "has the vote of this member");
  }

  ElectionStep WithoutVote() const {
    const Standing* const candidate = Best(Stands);
    if (candidate != nullptr && EndOfLog(*candidate) >= EndOfLog(own_)) {
      return {.kind = Kind::kVote, .vote = candidate->vote()};
    }
    const Standing* const best =
        Best([&](const Standing& member) { return member.is_voter() && IsFree(member); });
    const auto is_free = [&](const Standing& member) { return IsFree(member); };
    if (best != &own_ && best != nullptr && IsMajority(is_free)) {
      return WaitFor(best->member_id(), "has the newest log, and converts its data");
    }
    const auto would_vote = [&](const Standing& member) {
      return IsFree(member) && EndOfLog(member) <= EndOfLog(own_);
    };
    if (best != &own_ || !IsMajority(would_vote)) {
      return {Kind::kWait,
              "only a minority of the voters is here, and it may lack acknowledged writes. Stop "
              "etcd and start Datum on the others. If they are lost: --force-new-cluster"};
    }
    if (view_.has_state) return {Kind::kStand};
    const auto is_present = [&](uint64_t id) { return present_.contains(id); };
    if (view_.waits_for_all && !std::ranges::all_of(view_.voter_sets.back(), is_present)) {
      return {Kind::kWait, "more members may come"};
    }
    return {Kind::kConvert};
  }

  // False if the member has voted for a candidate that is down.
  bool IsFree(const Standing& member) const {
    return member.vote().candidate() == 0 || present_.contains(member.vote().candidate());
  }

  // Null if no member counts.
  const Standing* Best(absl::FunctionRef<bool(const Standing&)> counts) const {
    const Standing* best = nullptr;
    for (const auto& [id, member] : present_) {
      if (counts(*member) && (best == nullptr || RankOf(*member) > RankOf(*best))) best = member;
    }
    return best;
  }

  bool IsMajority(absl::FunctionRef<bool(const Standing&)> counts) const {
    const auto has_majority = [&](const std::set<uint64_t>& voters) {
      return 2 * std::ranges::count_if(present_,
                                       [&](const auto& member) {
                                         return voters.contains(member.first) &&
                                                counts(*member.second);
                                       }) >
             std::ssize(voters);
    };
    return !view_.voter_sets.empty() && std::ranges::all_of(view_.voter_sets, has_majority);
  }

  const ElectionView& view_;
  const Standing& own_;
  // The members of this cluster that have answered, and this one.
  std::map<uint64_t, const Standing*> present_;
};

}  // namespace

ElectionStep DecideElection(const ElectionView& view) { return Election(view).Decide(); }

}  // namespace server
