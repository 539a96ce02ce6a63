// SPDX-License-Identifier: Apache-2.0
//
// outdated.h: lets a member join again whose data directory the cluster has left behind, by a
// removal or by a restore (--auto-members).
//
// Threads: one. Errors: those of the disk.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "proto/disk.pb.h"
#include "proto/peer.pb.h"
#include "server/config/config.h"
#include "server/disk/data_dir.h"
#include "server/members/listed_members.h"

namespace server {

// True if the flags let this member join again by itself.
bool MayRejoin(const Config& config);

// Sets the data aside under `label`. The directory then never forms a new cluster.
absl::Status PrepareToJoin(const Config& config, DataDir* directory,
                           const datum::peer::IntroduceResponse& cluster, const std::string& label);

// Does that if the other members show that it is needed.
absl::Status SetAsideIfOutdated(const Config& config, DataDir* directory,
                                const datum::disk::Identity& identity, ListedMembers* others);

// Deletes what was set aside after removals from this cluster. Requires: the member has caught up.
void DeleteRemovedMembers(const std::string& data_dir, uint64_t cluster_id);

}  // namespace server
