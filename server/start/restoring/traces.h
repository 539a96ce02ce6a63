// SPDX-License-Identifier: Apache-2.0
//
// traces.h: what a cluster leaves outside its data directories: in --backup-dir, and in its
// archive. These traces keep a member without data from founding an empty cluster, or from
// repeating a restore.
//
// Threads: any. A disk that hangs costs a few seconds.

#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "server/archive/objects/object_store.h"
#include "server/config/config.h"
#include "server/start/facts.h"

namespace server {

struct BackupTraces {
  // The paths of this member's backups from any data directory, by their time in Unix seconds.
  std::multimap<int64_t, std::string> backups;
  // The time and the path of each backup, by the data directory that wrote it, and then by its
  // number.
  std::map<std::string, std::map<uint64_t, std::pair<int64_t, std::string>>> in_order;
  // The last backup of each data directory, and each backup named *.keep or *.upgrade.
  std::vector<std::string> last_of_each;
  // The restore of --restore-id was done before.
  bool has_restored = false;
  // The highest revision at which a restored cluster has begun.
  int64_t restored_revision = 0;
};

// A missing --backup-dir has no traces. Errors: those of the disk.
absl::StatusOr<BackupTraces> ReadBackupTraces(const Config& config);

start::Traces TracesInBackups(const Config& config);
// `archive` may be null.
start::Traces TracesInArchive(const Config& config, archive::ObjectStore* archive);

// Both record restore ids: in the archive, which may be null, and in --backup-dir. A failure is
// only logged.
void NoteRestore(const std::string& id, archive::ObjectStore* archive);
void NoteRestores(const Config& config, const std::vector<std::string>& ids, int64_t revision);

}  // namespace server
