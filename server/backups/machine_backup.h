// SPDX-License-Identifier: Apache-2.0
//
// machine_backup.h: writes the state of a KvMachine that no server uses as a backup.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "server/backups/backup_output.h"

namespace store {
class KvMachine;
}  // namespace store

namespace server {

using OnSaved = std::function<void(uint64_t bytes, uint64_t all_bytes)>;

// Returns the revision of the backup. Errors: those of BackupOutput and of PlanEtcdSnapshot.
absl::StatusOr<int64_t> SaveMachine(const store::KvMachine& machine, const BackupTarget& target,
                                    const OnSaved& on_saved);

// Makes a private directory for the machine's files, which the caller removes. It lies beside a
// plain backup, and otherwise in TemporaryDirectory, because these files are not encrypted.
absl::StatusOr<std::string> MakeWorkDirectory(const BackupTarget& target);

}  // namespace server
