// SPDX-License-Identifier: Apache-2.0
//
// membership.cc: changes of the configuration: one at a time, each in force as soon as it is
// appended (thesis 4).

#include <algorithm>
#include <sstream>

#include "base/canary.h"
#include "glog/logging.h"
#include "raft/core/core.h"

namespace raft {
namespace {

// A learner may be promoted when it has this many tenths of the leader's log. Otherwise a quorum
// that includes it would have to wait for it.
constexpr uint64_t kReadyTenths = 9;

}  // namespace

// True if this node may stand for election: it is a voter and does not abstain. A node whose
// removal is not known to be committed may stand too: it may be the only one with a long enough log
// to win (thesis 4.2.2).
bool Core::MayStand() const {
  const bool leaving = configuration_index() > commit_index_ && configurations_.size() > 1 &&
                       configurations_[configurations_.size() - 2].second.IsVoter(options_.self);
  return (configuration().IsVoter(options_.self) || leaving) && !hard_state_.abstaining &&
         !installing_;
}

// Why this change may not be appended now, or nothing if it may. A change must differ from the
// current configuration by at most one voter. The current configuration must be applied here, and
// an entry of this leader's term must be committed. Without the last rule, two leaders can change
// to disjoint quorums (Ongaro, raft-dev 2015).
std::optional<RefusalReason> Core::RefuseConfiguration(const Proposal& proposal) const {
  bool knows_committed = CommittedInOwnTerm();
  if (base::Planted("change-before-own-term")) knows_committed = true;
  bool is_applied = configuration_index() <= last_applied_;
  if (base::Planted("two-changes-at-once")) is_applied = true;
  if (!knows_committed || !is_applied || configuration_index() != proposal.based_on) {
    return RefusalReason::kConfigurationChanged;
  }
  const auto next = DecodeConfigurationCommand(proposal.command);
  if (!next || !configuration().MayBecome(next->configuration)) {
    return RefusalReason::kBadConfiguration;
  }
  for (NodeId voter : next->configuration.voters()) {
    if (!configuration().IsLearner(voter)) continue;
    const Progress& learner = leading_->progress.at(voter);
    const bool heard = learner.last_heard > now_ - election_timeout();
    const uint64_t last = log_.last().index.value();
    if (!heard || learner.match_index.value() * 10 < last * kReadyTenths) {
      return RefusalReason::kLearnerNotReady;
    }
  }
  return std::nullopt;
}

// Thesis 4.1: a server always uses the latest configuration in its log, regardless of whether the
// entry is committed.
void Core::AdoptConfiguration(const Entry& entry) {
  if (entry.kind != EntryKind::kConfiguration) return;
  const auto command = DecodeConfigurationCommand(entry.command);
  CHECK(command.has_value()) << "entry " << entry.position() << " holds no configuration";
  configurations_.push_back({entry.index, command->configuration});
  std::ostringstream line;
  line << "has the configuration of entry " << entry.index << ":";
  for (NodeId node : configuration().voters()) line << " n" << node;
  for (NodeId node : configuration().learners()) line << " n" << node << "(learner)";
  Trace(line.str());
  if (is_leader()) UpdatePeers();
}

// The log is truncated from `first` on. The configurations in that part are no longer in force.
void Core::CutConfigurations(Index first) {
  if (base::Planted("cut-configuration-kept")) return;
  while (configurations_.size() > 1 && configurations_.back().first >= first) {
    configurations_.pop_back();
  }
}

// Leader: keeps one Progress for every other member of the configuration.
void Core::UpdatePeers() {
  std::erase_if(leading_->progress,
                [this](const auto& item) { return !configuration().IsMember(item.first); });
  for (NodeId member : configuration().members()) {
    if (member == options_.self || leading_->progress.count(member) > 0) continue;
    Progress& progress = leading_->progress[member];
    // Paper, figure 2: nextIndex is initialised to the leader's last log index + 1.
    progress.next_index = log_.last().index + 1;
    progress.last_heard = now_;
    progress.last_advance = now_;
  }
}

// Thesis 4.2.2: a leader that removes itself leads until the new configuration is committed, and
// does not count itself in the quorum. Then it asks a successor to stand for election and steps
// down.
void Core::LeaveIfRemoved() {
  if (!is_leader() || configuration().IsVoter(options_.self)) return;
  if (base::Planted("removed-leader-stays")) return;
  if (configuration_index() > commit_index_) return;
  const NodeId successor = BestSuccessor(true);
  if (successor != kNobody) Send(successor, TimeoutNow{});
  Trace("was removed and steps down");
  BecomeFollower(current_term(), kNobody);
}

}  // namespace raft
