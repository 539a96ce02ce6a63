// SPDX-License-Identifier: Apache-2.0
//
// root_change.h: the way from any users and roles to "authentication is on, and root has this
// password", one command at a time. Each is a command that a client could send, so all formats
// have it.
//
// Threads: any that may spend 0.2 s on bcrypt.

#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/etcd/raft_internal.pb.h"
#include "store/auth/auth_view.h"

namespace server {

struct RootChange {
  // The method of etcdserverpb.Auth that makes this command.
  std::string method;
  etcdserverpb::InternalRaftRequest command;

  // The part of the command that the method takes.
  const google::protobuf::Message& request() const;
};

// Empty if nothing is left to do. Several members may publish the same change.
// With `keeps_password`, a password that root already has stays.
// Errors: FailedPrecondition if authentication is on, but root cannot have a password.
absl::StatusOr<std::optional<RootChange>> NextRootChange(const store::AuthView& view,
                                                         const std::string& password,
                                                         int bcrypt_cost, bool keeps_password);

}  // namespace server
