// SPDX-License-Identifier: Apache-2.0
//
// standby_directory.h: the data directory of a standby.
//
// It has a state and a Raft log like that of a member, but with the primary's members and entries.
// Both are replaced only while no server runs on them. The file `standby` says which step comes
// next, and each step can be repeated after a crash.
//
// Threads: one at a time.
// Errors:  those of the disk and the store.

#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/core/types.h"
#include "server/archive/layout/sealed.h"
#include "server/config/config.h"

namespace server::archive {

using datum::archive::StandbyState;

// Errors: also NotFound if the directory has never been that of a standby.
absl::StatusOr<StandbyState> ReadStandbyState(const std::string& data_dir);
absl::Status WriteStandbyState(const std::string& data_dir, const StandbyState& state);

// Downloads the backup beside the present state, and writes `state` with the stage LOADED.
absl::Status StageBackup(const Config& config, ObjectStore* store, const Manifest& backup,
                         const std::function<bool()>& must_stop, StandbyState* state);

// Requires: the stage is PROMOTING.
absl::Status CompletePromotion(const Config& config);

// Finishes the step that is due. For a new standby, it waits for a full backup.
// Requires: the directory is empty, or its stage is before PROMOTING. Errors: also Cancelled.
absl::StatusOr<StandbyState> PrepareStandby(const Config& config, ObjectStore* store,
                                            const std::function<bool()>& must_stop);

}  // namespace server::archive
