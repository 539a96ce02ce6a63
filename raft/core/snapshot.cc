// SPDX-License-Identifier: Apache-2.0
//
// snapshot.cc: sends snapshots to peers that need released entries, installs snapshots from a
// leader, and releases the log that a flushed state no longer needs (paper 7; thesis 5).

#include <algorithm>

#include "base/canary.h"
#include "glog/logging.h"
#include "raft/core/core.h"

namespace raft {
namespace {

// After a snapshot was sent, the log is kept until the peer has caught up. This ends if the peer is
// not heard for this many election timeouts.
constexpr int kCatchUpPatience = 10;

}  // namespace

// Sends one snapshot at a time to a peer, and waits an election timeout before the next one.
void Core::RequestSnapshot(NodeId peer, Progress* progress) {
  if (progress->snapshot_under_way || now_ < progress->snapshot_due || state_lost_) return;
  if (HasSteppedBack(peer)) return;
  progress->snapshot_under_way = true;
  // The snapshot is taken later, so it contains at least this index.
  progress->snapshot_floor = last_applied_;
  progress->snapshot_due = now_ + election_timeout();
  effects_->snapshots.push_back({peer, current_term()});
}

void Core::OnSnapshotSent(const SnapshotSent& sent) {
  if (!is_leader()) return;
  const auto found = leading_->progress.find(sent.peer);
  if (found == leading_->progress.end()) return;
  Progress& progress = found->second;
  progress.snapshot_under_way = false;
  progress.snapshot_due = now_ + election_timeout();
  if (!sent.ok) return;
  progress.snapshot_floor = std::max(progress.snapshot_floor, sent.position.index);
  progress.keep_until = log_.last().index;
  if (progress.state != Progress::State::kSnapshot) return;
  // The peer's answer to this probe says where its log ends.
  progress.BecomeProbe();
  if (sent.position.index > progress.match_index && sent.position.index <= log_.last().index) {
    progress.next_index = sent.position.index + 1;
  }
  SendAppends(sent.peer, &progress);
}

// A snapshot contains only committed entries, even if it comes late or from an old leader. It is
// installed if it is ahead of this node's commit index. If this node has lost its state, it is
// enough that the snapshot contains all entries that the state machine was given so far.
void Core::OnSnapshotArrived(const SnapshotArrived& arrived) {
  bool is_ahead = arrived.position.index > commit_index_ ||
                  (state_lost_ && arrived.position.index >= handed_out_);
  if (base::Planted("any-snapshot-taken")) is_ahead = true;
  const bool wanted = is_ahead && !installing_ && !is_leader();
  effects_->staged.push_back({arrived.staged, wanted});
  if (wanted) {
    installing_ = true;
    Trace("installs a snapshot");
  }
}

// Paper 7: if an existing entry has the same index and term as the snapshot's last included entry,
// the entries following it are retained; else the entire log is discarded.
void Core::OnSnapshotInstalled(const SnapshotInstalled& installed) {
  installing_ = false;
  if (!installed.ok) return HandOutCommitted();
  const LogPosition position = installed.position;
  // The term of the snapshot's last entry may be newer than this node's term.
  if (position.term > current_term()) BecomeFollower(position.term, kNobody);
  CHECK_GE(position.index, handed_out_);
  state_lost_ = false;
  digests_.clear();
  applied_digest_ = {};
  bool retains = log_.Matches(position);
  if (base::Planted("snapshot-term-not-compared")) retains = position.index <= log_.last().index;
  if (retains) {
    matched_index_ = std::max(matched_index_, position.index);
  } else {
    // Entries that were about to be written are dropped. Replies about earlier writes no longer
    // count.
    effects_->append.clear();
    BeginWrite();
    effects_->restart_log = position;
    for (OutstandingWrite& write : outstanding_writes_) write.last_index = Index{};
    log_.Restart(position);
    matched_index_ = position.index;
    persisted_index_ = position.index;
  }
  effects_->log_settled = position;
  // The snapshot is durable, and so are all entries that it contains.
  persisted_index_ = std::max(persisted_index_, position.index);
  const bool ignored = base::Planted("snapshot-configuration-ignored");
  std::erase_if(configurations_, [&](const auto& known) {
    return (known.first <= position.index && !ignored) || known.first > log_.last().index;
  });
  if (!ignored) {
    configurations_.insert(configurations_.begin(),
                           {installed.configuration_index, installed.configuration});
  }
  commit_index_ = std::max(commit_index_, position.index);
  handed_out_ = position.index;
  last_applied_ = position.index;
  applying_.clear();
  applying_bytes_ = 0;
  Trace("has installed a snapshot");
  if (leader_ != kNobody && leader_ != options_.self) {
    SendAfterPersist(leader_, AppendEntriesReply{true, matched_index_, Index{}, {}});
  }
  HandOutCommitted();
}

// The log is released only up to the index that the flushed state contains. While a peer receives a
// snapshot or catches up after one, the entries after that snapshot are kept for it.
void Core::OnStateFlushed(const StateFlushed& flushed) {
  Index through = std::min({flushed.index, last_applied_, persisted_index_});
  for (const auto& [peer, progress] : this->progress()) {
    // Its next snapshot has only the files that are new by then.
    if (flushed.log_is_long && configuration().IsLearner(peer)) continue;
    const bool catches_up = progress.match_index < progress.keep_until &&
                            progress.last_heard > now_ - kCatchUpPatience * election_timeout();
    if (progress.snapshot_under_way || catches_up) {
      through = std::min(through, std::max(progress.snapshot_floor, progress.match_index));
    }
  }
  if (through > log_.base().index) effects_->release_log = through;
}

void Core::OnLogReleased(LogPosition base) {
  // A snapshot that was installed meanwhile may have moved the base further.
  if (base.index <= log_.base().index) return;
  CHECK_LE(base.index, last_applied_);
  log_.Release(base);
  // Keep the newest configuration at or before the base: it is in force there.
  while (configurations_.size() > 1 && configurations_[1].first <= base.index) {
    configurations_.erase(configurations_.begin());
  }
}

}  // namespace raft
