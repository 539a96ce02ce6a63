// SPDX-License-Identifier: Apache-2.0
//
// directory_swap.h: replaces the member in a data directory by another one, and keeps the old
// files.
//
// The directory may be a mount point, so all happens inside it. The new member is made in
// restoring/next. One rename to next/ decides the swap, and each start completes it.
//
// Threads: one. Errors: those of the disk.

#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/disk.pb.h"
#include "server/disk/data_dir.h"

namespace server {

// Empty if the directory has no identity, or has lost it.
absl::StatusOr<datum::disk::Identity> ReadIdentity(const DataDir& directory);

// Returns a directory for temporary files, which is empty. FinishSwap deletes it.
absl::StatusOr<std::string> ClearWorkDirectory(const DataDir& directory);

// Where the new member must be made. Without one, the member will ask the others for its identity.
std::string StagedDirectory(const DataDir& directory);

// `more` is merged into the new identity. The old data goes to set-aside-`label`.
absl::Status SwapDirectory(DataDir* directory, const datum::disk::Identity& more,
                           const std::string& label);

bool HasUnfinishedSwap(const std::string& data_dir);
absl::Status FinishSwap(DataDir* directory);

}  // namespace server
