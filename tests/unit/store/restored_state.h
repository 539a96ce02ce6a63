// SPDX-License-Identifier: Apache-2.0
//
// restored_state.h: copies a state by a backup or snapshot, and compares states record by record.
//
// The comparison lists what a backup may leave out. So a new kind of record fails it, until backups
// have that record or the list gives a reason.

#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "store/backup/snapshot_import.h"
#include "store/kv_machine.h"

namespace store {

// Saves a backup to `path`, and imports it into `engine` at the machine's position.
absl::Status RestoreInto(const KvMachine& machine, const std::string& path, ImportOptions options,
                         Engine* engine);

// A line for each record that a restore must bring back.
absl::StatusOr<std::string> RecordsToRestore(const KvMachine& machine);

// As the sender and the receiver of a snapshot do it. The receiver has `old_state`.
absl::Status Transfer(const std::string& from, const std::string& to, const std::string& old_state,
                      absl::FunctionRef<bool()> is_cut);

}  // namespace store
