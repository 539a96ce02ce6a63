// SPDX-License-Identifier: Apache-2.0
//
// first_member.h: makes the data directory of the only member of a restored cluster.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "proto/disk.pb.h"
#include "server/restoring/cluster_restore.h"
#include "server/restoring/source.h"

namespace server {

// Returns the revision of the new cluster. Its bump begins at `revision_floor` or above, so that
// two restores of one backup do not use the same revisions. Errors: those of the source; Cancelled.
absl::StatusOr<int64_t> MakeFirstMember(const RestoreContext& context, const RestoreSource& source,
                                        int64_t revision_floor, const std::string& data_dir);

}  // namespace server
