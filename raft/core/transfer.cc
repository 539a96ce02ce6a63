// SPDX-License-Identifier: Apache-2.0
//
// transfer.cc: leadership transfer: on request, because this node's disk stalls, or because the
// connection to the leader broke.

#include <algorithm>
#include <utility>

#include <tuple>

#include "base/canary.h"
#include "glog/logging.h"
#include "raft/core/core.h"

namespace raft {
namespace {

// Publishes wait during a transfer, so a pause follows one that has failed.
constexpr int kPauseTimeouts = 3;

bool IsWillingAndReady(const Progress& peer, Index commit_index) {
  return !peer.avoids_leadership && peer.state == Progress::State::kReplicate &&
         peer.next_index > commit_index;
}

}  // namespace

// The voter with the longest log, among those heard within the last election timeout (`heard`) or
// among the others (not `heard`). One that avoids leadership comes after the others that are ready.
NodeId Core::BestSuccessor(bool heard) const {
  NodeId best = kNobody;
  std::tuple<bool, Index, base::Duration> best_rank;
  for (const auto& [peer, progress] : leading_->progress) {
    if (!configuration().IsVoter(peer)) continue;
    if ((progress.last_heard > now_ - election_timeout()) != heard) continue;
    // A leader without a state needs a successor that is known to have one.
    const bool fits = state_lost_ ? progress.has_state == true : progress.has_state != false;
    // A peer that has stepped back would never get the last entries.
    if (!fits || HasSteppedBack(peer)) continue;
    const bool stalls = progress.sync >= election_timeout() && progress.match_index < commit_index_;
    const std::tuple rank(!stalls && IsWillingAndReady(progress, commit_index_),
                          progress.match_index, -progress.sync);
    if (best != kNobody && rank <= best_rank) continue;
    best = peer;
    best_rank = rank;
  }
  return best;
}

// Thesis 3.10: the leader refuses new publishes, brings the target up to date, and then asks it to
// stand for election. If that takes longer than transfer_timeout, the leader continues.
void Core::OnTransferLeadership(NodeId to) {
  if (!is_leader() || to == options_.self) return;
  if (leading_->transfer && (to == kNobody || to == leading_->transfer->to)) return;
  if (to == kNobody) to = BestSuccessor(true);
  if (to == kNobody || !configuration().IsVoter(to)) return;
  leading_->transfer = Leadership::Transfer{to};
  leading_->transfer->deadline = now_ + transfer_timeout();
  Trace("transfers leadership");
  SendTimeoutNowIfCaughtUp();
}

void Core::SendTimeoutNowIfCaughtUp() {
  if (!is_leader() || !leading_->transfer || leading_->transfer->sent) return;
  const auto found = leading_->progress.find(leading_->transfer->to);
  if (found == leading_->progress.end() || found->second.match_index != log_.last().index) return;
  leading_->transfer->sent = true;
  // An entry that this leader appends too soon would cost the successor its election.
  leading_->transfer->deadline = now_ + transfer_timeout();
  Send(leading_->transfer->to, TimeoutNow{});
}

void Core::OnTimeoutNow(const Envelope& envelope) {
  if (envelope.from != leader_ || !MayStand() || state_lost_ || DiskStalls()) return;
  StartElection(true);
}

bool Core::DiskStalls() const {
  const auto asked_at = oldest_write_at();
  return asked_at && *asked_at + election_timeout() <= now_;
}

// True if this disk stalls while a quorum of much faster disks makes progress. Otherwise a transfer
// would only add an election.
bool Core::DiskLagsBehindOthers() const {
  if (!DiskStalls()) return false;
  // A disk that has much to write may only be busy, and the successor's would be as busy.
  constexpr size_t kBulkBytes = 1 << 20;
  constexpr int kBulkTimeouts = 5;
  if (now_ < *oldest_write_at() + kBulkTimeouts * election_timeout()) {
    size_t bytes = 0;
    for (Index index = log_.last().index; index > persisted_index_ && log_.InMemory(index);
         index = index - 1) {
      bytes += EntryBytes(*log_.At(index));
      if (bytes >= kBulkBytes) return false;
    }
  }
  if (base::Planted("slow-hand-over-to-any-disk")) {
    const NodeId other = BestSuccessor(true);
    return other != kNobody && leading_->progress.at(other).match_index > persisted_index_;
  }
  return configuration().IsQuorum([this](NodeId node) {
    if (node == options_.self) return false;
    const Progress& peer = leading_->progress.at(node);
    return peer.last_heard > now_ - election_timeout() && peer.match_index > persisted_index_ &&
           IsMuchSlower(now_ - *oldest_write_at(), peer.sync);
  });
}

bool Core::NeedsStalled(NodeId stalled) const {
  const auto works = [&](NodeId node) {
    return node != stalled && SyncTimeOf(node) < 2 * kSyncMax &&
           (node == options_.self || progress().at(node).last_heard > now_ - election_timeout());
  };
  return SyncTimeOf(stalled) >= options_.heartbeat_interval && !configuration().IsQuorum(works);
}

bool Core::is_needed() const {
  return is_leader() ? NeedsStalled(options_.self) : leader_needs_this_ || !HasLiveLeader();
}

std::optional<base::TimePoint> Core::oldest_write_at() const {
  if (outstanding_writes_.empty()) return std::nullopt;
  return outstanding_writes_.front().asked_at;
}

// Runs with each heartbeat. Ends a transfer that timed out. If this node should not lead, it tries
// the next successor (hashicorp/raft#503: a leader whose disk stalled stayed leader because it
// still sent heartbeats).
void Core::TransferTask() {
  if (leading_->transfer && now_ >= leading_->transfer->deadline) {
    leading_->transfer.reset();
    Trace("gives up the transfer");
    leading_->hand_over_due = now_ + kPauseTimeouts * election_timeout();
    // The successor may still win its election. This node steps down so as not to prevent it.
    if (state_lost_ && BestSuccessor(true) != kNobody)
      return BecomeFollower(current_term(), kNobody);
  }
  const bool has_bad_disk = (room_ == DiskRoom::kFull && IsSpared()) || DiskLagsBehindOthers();
  const bool unfit = state_lost_ || (now_ >= leading_->hand_over_due && has_bad_disk);
  if (unfit && !leading_->transfer) OnTransferLeadership(kNobody);
}

// Publishes wait during a transfer. So this tries one only with a successor that was sent all
// committed entries.
void Core::HandOverIfAvoiding() {
  if (!AvoidsLeadership() || leading_->transfer || now_ < leading_->hand_over_due) return;
  const NodeId successor = BestSuccessor(true);
  if (successor == kNobody || !CommittedInOwnTerm()) return;
  const Progress& progress = leading_->progress.at(successor);
  if (progress.has_state != true || !IsWillingAndReady(progress, commit_index_)) return;
  // That member would hand leadership back. Its next write may take twice as long.
  const auto is_much_faster = [&](NodeId node) {
    return IsMuchSlower(2 * progress.sync, SyncTimeOf(node) / 2);
  };
  if (configuration().IsQuorum(is_much_faster)) return;
  OnTransferLeadership(successor);
}

// The connection to the leader, or to the candidate that got this node's vote, broke or was
// refused. Its process has probably ended, so this node stands at once. If the hint is
// wrong, it costs one pre-vote, which the members that still hear the leader refuse.
void Core::OnPeerLost(NodeId peer) {
  constexpr int kQuickTries = 8;
  committed_.erase(peer);
  const NodeId expected = leader_ != kNobody ? leader_ : hard_state_.voted_for.value_or(kNobody);
  if (role_ != Role::kFollower || peer != expected) return;
  leader_heard_at_ = base::TimePoint::min();
  lost_leader_ = peer;
  quick_tries_ = kQuickTries;
  vote_counts_until_ = base::TimePoint::min();
  leader_due_ = now_;
}

}  // namespace raft
