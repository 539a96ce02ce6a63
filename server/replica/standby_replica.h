// SPDX-License-Identifier: Apache-2.0
//
// standby_replica.h: the Replica of a standby. It has no leader, takes no write, and counts its own
// state as current.
//
// Threads: any.

#pragma once

#include <string>
#include <utility>

#include "base/thread_pool.h"
#include "server/replica/replica.h"
#include "store/kv_machine.h"

namespace server {

class StandbyReplica final : public Replica {
 public:
  // `machine` must outlive this object.
  StandbyReplica(raft::NodeId self, const store::KvMachine* machine, size_t read_threads);

  void Publish(std::string command, base::TimePoint deadline, raft::PublishDone done) override;
  void ChangeConfiguration(std::string command, raft::Index based_on, base::TimePoint deadline,
                           raft::PublishDone done) override;
  void TransferLeadership(raft::NodeId to) override {}
  void ReadIndex(base::TimePoint deadline, raft::ReadDone done) override {
    LocalRead(std::move(done));
  }
  void LocalRead(raft::ReadDone done) override;
  raft::NodeStatus status() const override;
  ReplicaMode mode() const override { return ReplicaMode::kStandby; }

  // Returns when all reads have ended.
  void Stop() { reads_.Stop(); }

 private:
  const raft::NodeId self_;
  const store::KvMachine* const machine_;
  base::ThreadPool reads_;
};

}  // namespace server
