// SPDX-License-Identifier: Apache-2.0
//
// space_gate.h: refuses writes for which there is no space.
//
// Threads: any.

#pragma once

#include <functional>
#include <utility>

#include "proto/etcd/raft_internal.pb.h"
#include "rpc/handler.h"
#include "server/replica/gate.h"
#include "server/replica/quota.h"
#include "server/replica/replica.h"

namespace server {

class SpaceGate {
 public:
  // Returns an error if this member's disk has no room for the delete.
  using CheckRoom = std::function<absl::Status(const etcdserverpb::DeleteRangeRequest&)>;

  // All must outlive this object.
  SpaceGate(const Gate* gate, const State* state, Quota* quota, CheckRoom check_room = nullptr)
      : gate_(gate), state_(state), quota_(quota), check_room_(std::move(check_room)) {}

  // Refuses a delete, also in a Txn, that would fill the disk. It would end the process at each
  // start, because a committed entry must be applied.
  absl::Status CheckDeletes(const rpc::Call& call,
                            const etcdserverpb::InternalRaftRequest& request) const;

  const Quota& quota() const { return *quota_; }

  // Like Gate::Publish, for a command that needs space. Errors: also kNoSpace. If the quota is the
  // reason, the alarm is raised before `done` is called. But one costly request does not stop the
  // other clients while a tenth of the quota is free.
  void Publish(const rpc::Call& call, const etcdserverpb::InternalRaftRequest& request,
               rpc::UnaryDone done) const;

 private:
  void PublishInMargin(const rpc::Call& call, etcdserverpb::InternalRaftRequest request,
                       rpc::UnaryDone done) const;
  uint64_t CostOf(const rpc::Call& call, const etcdserverpb::InternalRaftRequest& request) const;
  absl::Status CheckRoomFor(const etcdserverpb::TxnRequest& txn) const;
  absl::Status CheckRights(const store::Caller& caller,
                           const etcdserverpb::InternalRaftRequest& request) const;

  const Gate* const gate_;
  const State* const state_;
  Quota* const quota_;
  const CheckRoom check_room_;
};

}  // namespace server
