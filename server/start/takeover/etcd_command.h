// SPDX-License-Identifier: Apache-2.0
//
// etcd_command.h: turns a command of etcd's log into the command that has the same effect here.
//
// Both use the same messages. But etcd's log has reads and commands of API v2 too, and etcd judges
// a few commands differently.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/etcd/raft_internal.pb.h"
#include "store/auth/auth_view.h"
#include "store/auth/rights.h"

namespace server {

struct EtcdCommandContext {
  // etcd's users and roles before the command (etcd_rights.h).
  const store::AuthView& auth;
  store::Rights::KeysOfLease keys_of_lease;
  // etcd 3.4 has passwords in its log, and hashes them when it applies them.
  bool logs_passwords = false;
  int bcrypt_cost = 0;
  // etcd raises shorter TTLs when it applies them.
  int64_t ttl_min = 0;
};

// Nothing if the command has no effect on keys, leases, users or alarms.
// Errors: DataLoss if the command cannot be read; FailedPrecondition if it is unknown.
absl::StatusOr<std::optional<etcdserverpb::InternalRaftRequest>> TranslateEtcdCommand(
    const std::string& command, const EtcdCommandContext& context);

}  // namespace server
