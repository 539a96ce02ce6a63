// SPDX-License-Identifier: Apache-2.0

#include "raft/core/commit_wait.h"

#include "raft/core/core.h"

namespace raft {

const char* CommitWaitName(CommitWait wait) {
  static constexpr const char* kNames[] = {"nothing",
                                           "a quorum that is connected",
                                           "its own disk",
                                           "the disks of its peers",
                                           "a snapshot transfer",
                                           "a leadership transfer",
                                           "its state machine",
                                           "a learner that is behind",
                                           "a leader",
                                           "a voter that has the state"};
  return kNames[static_cast<size_t>(wait)];
}

CommitWait Core::commit_wait() const {
  if (!is_leader()) return leader_ == kNobody ? CommitWait::kNoLeader : CommitWait::kNone;
  const auto heard = [this](NodeId node) {
    return node == options_.self ||
           leading_->progress.at(node).last_heard > now_ - election_timeout();
  };
  if (!configuration().IsQuorum(heard)) return CommitWait::kNoQuorum;
  if (state_lost_) return CommitWait::kNoState;
  if (DiskStalls()) return CommitWait::kOwnDisk;
  const bool waits =
      commit_index_ < log_.last().index && leading_->commit_moved_at + election_timeout() <= now_;
  if (waits) {
    if (leading_->transfer) return CommitWait::kTransfer;
    const bool without_snapshots = configuration().IsQuorum([&](NodeId node) {
      return heard(node) && (node == options_.self ||
                             leading_->progress.at(node).state != Progress::State::kSnapshot);
    });
    return without_snapshots ? CommitWait::kPeerDisk : CommitWait::kSnapshot;
  }
  if (commit_index_ - last_applied_ > options_.apply_gap_max) return CommitWait::kApply;
  for (NodeId learner : configuration().learners()) {
    if (learner == options_.self) continue;
    const Progress& progress = leading_->progress.at(learner);
    if (progress.match_index + options_.apply_gap_max < commit_index_) {
      return CommitWait::kLearnerLags;
    }
  }
  return CommitWait::kNone;
}

}  // namespace raft
