// SPDX-License-Identifier: Apache-2.0
//
// forced_cluster.h: makes a new cluster of one member whose cluster has lost its quorum for good
// (--force-new-cluster).
//
// The member keeps its data. All entries in its log count as committed, because a quorum that could
// decide it no longer exists. So an unacknowledged write may appear, and acknowledged writes that
// only the lost members had are gone. The new cluster has another id. Lost members that come back
// are therefore refused.
//
// Threads: one.

#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "server/disk/storage.h"

namespace server {

// Makes the new cluster, unless the member has no data or is already alone. In each case it records
// that the flag has acted. Errors: those of Storage::Open; FailedPrecondition if the state of this
// member is lost.
absl::Status ForceNewCluster(const Config& config);

// Registers --initial-advertise-peer-urls. Requires: the log and the roster have only this member.
absl::Status MoveOnlyMember(const Config& config);

}  // namespace server
