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

// Returns a directory for temporary files, which is empty. FinishSwap deletes it.
absl::StatusOr<std::string> ClearWorkDirectory(const DataDir& directory);

// Needs neither the lock nor free space.
void RemoveWorkDirectory(const std::string& data_dir);
// The directory in which the caller prepares the new member. If it stays empty, the member later
// asks the others for an identity.
std::string StagedDirectory(const DataDir& directory);

// `more` is merged into the new identity. The old data goes to set-aside-`label`.
absl::Status SwapDirectory(DataDir* directory, const datum::disk::Identity& more,
                           const std::string& label);

// Sets the data aside after an operator has removed or replaced member/. That folder stays, and the
// rest of the directory is as new, also its format. Requires: the directory is not locked.
absl::Status SwapForNothing(const std::string& data_dir, const std::string& mark,
                            const char* cause);

// Moves the data in member/restored to its place. Requires: the directory has no data, and is not
// locked.
absl::Status SwapForRestored(const std::string& data_dir);

bool HasUnfinishedSwap(const std::string& data_dir);
// The lock may have moved afterwards, so the caller must open the directory again.
absl::Status FinishSwap(DataDir* directory);

}  // namespace server
