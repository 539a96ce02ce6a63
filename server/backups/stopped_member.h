// SPDX-License-Identifier: Apache-2.0
//
// stopped_member.h: makes a backup from the data directory of a member that does not run.
//
// After a crash, the newest writes are only in the log. The log does not say which of its entries
// are committed, so all of them are applied. Opening a state writes to it. So this works on a copy
// in a work directory, and only reads the data directory.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/backups/machine_backup.h"

namespace server {

struct SavedMember {
  int64_t revision = 0;
  // The position of the last entry in the backup.
  uint64_t term = 0;
  uint64_t index = 0;
  // Why the backup may lack entries that the member had. Empty if it has all.
  std::string damage;
};

// Returns the newest state of the member, on a copy in the empty directory `work`. `damage` is that
// of SavedMember. Requires: no member runs there. Errors: DataLoss; those of the disks.
absl::StatusOr<std::unique_ptr<store::KvMachine>> OpenStoppedMember(const std::string& data_dir,
                                                                    const std::string& work,
                                                                    std::string* damage);

// An upper bound of the member's revision, as far as its files can be read. It applies no entry,
// because a restore must also be able to replace a log whose entries crash the process.
int64_t HighestRevisionIn(const std::string& data_dir, const std::string& work);

// Errors: Unavailable if a member runs there; FailedPrecondition if the directory has no data of
// Datum, or newer data; DataLoss if no state can be read; those of the disks.
absl::StatusOr<SavedMember> SaveStoppedMember(const std::string& data_dir,
                                              const BackupTarget& target, const OnSaved& on_saved);

}  // namespace server
