// SPDX-License-Identifier: Apache-2.0
//
// transfer.cc: leadership transfer: on request, because this node's disk stalls, or because the
// connection to the leader broke.

#include <algorithm>
#include <utility>

#include "glog/logging.h"
#include "raft/core/core.h"

namespace raft {
namespace {

bool IsWillingAndReady(const Progress& peer, Index commit_index) {
  return !peer.avoids_leadership && peer.state == Progress::State::kReplicate &&
         peer.next_index > commit_index;
}

}  // namespace

// The voter with the longest log, among those heard within the last election timeout (`heard`) or
// among the others (not `heard`). One that avoids leadership comes after the others that are ready.
NodeId Core::BestSuccessor(bool heard) const {
  NodeId best = kNobody;
  std::pair<bool, Index> best_rank;
  for (const auto& [peer, progress] : leading_->progress) {
    if (!configuration().IsVoter(peer)) continue;
    if ((progress.last_heard > now_ - options_.election_timeout) != heard) continue;
    // A leader without a state needs a successor that is known to have one.
    const bool fits = state_lost_ ? progress.has_state == true : progress.has_state != false;
    if (!fits) continue;
    const std::pair rank(IsWillingAndReady(progress, commit_index_), progress.match_index);
    if (best != kNobody && rank <= best_rank) continue;
    best = peer;
    best_rank = rank;
  }
  return best;
}

// Thesis 3.10: the leader refuses new publishes, brings the target up to date, and then asks it to
// stand for election. If that takes longer than an election timeout, the leader continues.
void Core::OnTransferLeadership(NodeId to) {
  if (!is_leader() || to == options_.self) return;
  if (leading_->transfer && (to == kNobody || to == leading_->transfer->to)) return;
  if (to == kNobody) to = BestSuccessor(true);
  if (to == kNobody || !configuration().IsVoter(to)) return;
  leading_->transfer = Leadership::Transfer{to, now_ + options_.election_timeout};
  Trace("transfers leadership");
  SendTimeoutNowIfCaughtUp();
}

void Core::SendTimeoutNowIfCaughtUp() {
  if (!is_leader() || !leading_->transfer || leading_->transfer->sent) return;
  const auto found = leading_->progress.find(leading_->transfer->to);
  if (found == leading_->progress.end() || found->second.match_index != log_.last().index) return;
  leading_->transfer->sent = true;
  Send(leading_->transfer->to, TimeoutNow{});
}

void Core::OnTimeoutNow(const Envelope& envelope) {
  if (envelope.from != leader_ || !MayStand() || state_lost_ || DiskStalls()) return;
  StartElection(true);
}

bool Core::DiskStalls() const {
  const auto asked_at = oldest_write_at();
  return asked_at && *asked_at + options_.election_timeout <= now_;
}

// True if this disk stalls while another member's disk makes progress. If all disks stall, for
// example because they share a machine, a transfer would only add an election.
bool Core::DiskLagsBehindOthers() const {
  if (!DiskStalls()) return false;
  // A disk that has much to write may only be busy, and the successor's would be as busy.
  constexpr size_t kBulkBytes = 1 << 20;
  constexpr int kBulkTimeouts = 5;
  if (now_ < *oldest_write_at() + kBulkTimeouts * options_.election_timeout) {
    size_t bytes = 0;
    for (Index index = log_.last().index; index > persisted_index_ && log_.InMemory(index);
         index = index - 1) {
      bytes += EntryBytes(*log_.At(index));
      if (bytes >= kBulkBytes) return false;
    }
  }
  const NodeId other = BestSuccessor(true);
  return other != kNobody && leading_->progress.at(other).match_index > persisted_index_;
}

std::optional<base::TimePoint> Core::oldest_write_at() const {
  if (outstanding_writes_.empty()) return std::nullopt;
  return outstanding_writes_.front().asked_at;
}

// Runs with each heartbeat. Ends a transfer that timed out. If this node should not lead, it tries
// the next successor (hashicorp/raft#503: a leader whose disk stalled stayed leader because it
// still sent heartbeats).
void Core::TransferTask() {
  const bool unfit = DiskLagsBehindOthers() || state_lost_;
  if (leading_->transfer && now_ >= leading_->transfer->deadline) {
    leading_->transfer.reset();
    Trace("gives up the transfer");
    // The successor may still win its election. This node steps down so as not to prevent it.
    if (unfit && BestSuccessor(true) != kNobody) return BecomeFollower(current_term(), kNobody);
  }
  if (unfit && !leading_->transfer) OnTransferLeadership(kNobody);
}

// Publishes wait during a transfer. So this tries one only with a successor that was sent all
// committed entries, and pauses after a failure.
void Core::HandOverIfAvoiding() {
  constexpr int kPauseTimeouts = 4;
  if (!options_.avoids_leadership || leading_->transfer || now_ < leading_->hand_over_due) return;
  const NodeId successor = BestSuccessor(true);
  if (successor == kNobody || !CommittedInOwnTerm()) return;
  const Progress& progress = leading_->progress.at(successor);
  if (progress.has_state != true || !IsWillingAndReady(progress, commit_index_)) return;
  leading_->hand_over_due = now_ + kPauseTimeouts * options_.election_timeout;
  OnTransferLeadership(successor);
}

// The connection to the leader, or to the candidate that got this node's vote, broke or was
// refused. Its process has probably ended, so leader due is set to an earlier time. If the hint is
// wrong, it costs one pre-vote, which the members that still hear the leader refuse.
void Core::OnPeerLost(NodeId peer) {
  constexpr int kQuickTries = 8;
  committed_.erase(peer);
  const NodeId expected = leader_ != kNobody ? leader_ : hard_state_.voted_for.value_or(kNobody);
  if (role_ != Role::kFollower || peer != expected) return;
  leader_heard_at_ = base::TimePoint::min();
  lost_leader_ = peer;
  quick_tries_ = kQuickTries;
  leader_due_ = std::min(leader_due_, now_ + RandomUpTo(options_.heartbeat_interval / 2));
}

}  // namespace raft
