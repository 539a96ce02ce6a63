// SPDX-License-Identifier: Apache-2.0
//
// first_member.h: makes the data directory of the only member of a restored cluster.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "proto/disk.pb.h"
#include "server/restoring/cluster_restore.h"
#include "server/restoring/source.h"

namespace server {

// What the members know of the cluster that is replaced.
struct Replaced {
  // The bump begins here or above, so that two restores of one backup use different revisions.
  int64_t revision_floor = 0;
  // Empty if all data directories are lost.
  std::set<uint64_t> cluster_ids;
};

// Returns the revision of the new cluster. Errors: those of the source; Cancelled.
absl::StatusOr<int64_t> MakeFirstMember(const RestoreContext& context, const RestoreSource& source,
                                        const Replaced& replaced, const std::string& data_dir);

}  // namespace server
