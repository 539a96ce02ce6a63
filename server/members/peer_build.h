// SPDX-License-Identifier: Apache-2.0
//
// peer_build.h: what a member says about its build and its state when it connects, and whether
// another member can work with it. These are pure functions.

#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "base/version.h"
#include "rpc/handler.h"

namespace server {

// The defaults describe release 0.1, which sends none of these fields.
struct PeerBuild {
  std::string version = "0.1.0 or older";
  base::Format newest_format = base::kUnstatedFormat;
  // This process has formed the cluster, or is the first one on a restored directory.
  bool began_cluster = false;
  // Drawn by each process, and never stored (server/features/nacos/tickets.h).
  std::string secret;
};

PeerBuild OwnBuild(bool began_cluster);

// `first_state`: see store/backup/first_state.h.
void AddBuild(const PeerBuild& build, uint64_t first_state,
              std::map<std::string, std::string>* metadata);
PeerBuild BuildOfSender(const rpc::Call& call);

// FailedPrecondition if a member that knows the formats up to `newest_format` cannot be part of a
// cluster of `format`. `who` names that member.
absl::Status CheckKnowsFormat(const std::string& who, base::Format newest_format,
                              base::Format format);

// FailedPrecondition if the sender, which `who` names, began with another state.
absl::Status CheckSameFirstState(const std::string& who, const rpc::Call& call,
                                 uint64_t first_state);

}  // namespace server
