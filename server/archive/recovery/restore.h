// SPDX-License-Identifier: Apache-2.0
//
// restore.h: turns a moment of an archive into a data directory, or into a backup file.
//
// Threads: one.
// Errors:  those of Recover. New files are removed again.

#pragma once

#include "absl/status/statusor.h"
#include "server/archive/recovery/recovery.h"
#include "server/backups/machine_backup.h"
#include "server/backups/restore.h"

namespace server::archive {

// In both results, Recovered::machine is null.
absl::StatusOr<Recovered> RestoreDirectory(const RecoveryOptions& recovery,
                                           const RestoreOptions& options, Restored* restored);
absl::StatusOr<Recovered> RestoreBackupFile(const RecoveryOptions& recovery,
                                            const BackupTarget& target, const OnSaved& on_saved);

}  // namespace server::archive
