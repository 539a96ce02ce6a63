// SPDX-License-Identifier: Apache-2.0
//
// value_checks.h: lets the gate check the values of a write against the policies, before the write
// enters the log.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <functional>

#include "absl/status/statusor.h"
#include "proto/etcd/raft_internal.pb.h"
#include "rpc/handler.h"

namespace server {

class ValueChecks {
 public:
  // Gets the edition of the policies that the values have passed, or the error for the client.
  using Done = std::function<void(const absl::StatusOr<int64_t>& edition)>;

  virtual ~ValueChecks() = default;
  // False if the command has nothing to check, as far as this member knows. It parses no value.
  virtual bool Concerns(const etcdserverpb::InternalRaftRequest& command) const = 0;
  // `call` and `command` must be valid until `done` is called.
  virtual void Check(const rpc::Call& call, const etcdserverpb::InternalRaftRequest& command,
                     Done done) = 0;
};

}  // namespace server
