// SPDX-License-Identifier: Apache-2.0

#include "server/replica/standby_replica.h"

namespace server {

StandbyReplica::StandbyReplica(raft::NodeId self, const store::KvMachine* machine,
                               size_t read_threads)
    : self_(self),
      machine_(machine),
      reads_("reads", read_threads, raft::NodeOptions().inbox_publishes_max) {}

void StandbyReplica::Publish(std::string command, base::TimePoint deadline,
                             raft::PublishDone done) {
  done({raft::PublishOutcome::Kind::kNoLeader});
}

void StandbyReplica::ChangeConfiguration(std::string command, raft::Index based_on,
                                         base::TimePoint deadline, raft::PublishDone done) {
  done({raft::PublishOutcome::Kind::kNoLeader});
}

void StandbyReplica::LocalRead(raft::ReadDone done) {
  if (!reads_.Post([done] { done(raft::ReadOutcome::kReady); })) done(raft::ReadOutcome::kRefused);
}

raft::NodeStatus StandbyReplica::status() const {
  const raft::LogPosition applied = machine_->applied();
  return {.self = self_,
          .term = applied.term,
          .commit_index = applied.index,
          .applied_index = applied.index,
          .persisted_index = applied.index,
          .last_index = applied.index,
          .state_lost = machine_->lost()};
}

}  // namespace server
