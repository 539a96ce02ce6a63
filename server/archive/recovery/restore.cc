// SPDX-License-Identifier: Apache-2.0

#include "server/archive/recovery/restore.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "base/status.h"
#include "server/backups/offline_state.h"
#include "server/disk/data_dir.h"
#include "store/backup/first_state.h"
#include "store/backup/new_cluster.h"
#include "store/format/state_hash.h"

namespace server::archive {
namespace {

// Equal for members that have restored the same entry with the same flags, from whichever backup.
uint64_t FirstStateOf(const Recovered& recovered, const store::ImportOptions& import) {
  store::StateHash hash(recovered.backup.timeline_id());
  hash.Fold(recovered.point.index());
  hash.Fold(static_cast<uint64_t>(import.bump_revision));
  hash.Fold(static_cast<uint64_t>(import.mark_compacted));
  hash.Fold(static_cast<uint64_t>(import.accept_auth_off));
  return std::max(hash.value(), store::kEmptyFirstState + 1);
}

}  // namespace

absl::StatusOr<Recovered> RestoreDirectory(const RecoveryOptions& recovery,
                                           const RestoreOptions& options, Restored* restored) {
  Recovered recovered;
  const auto build = [&](store::ImportOptions import,
                         const std::string& directory) -> absl::StatusOr<store::Imported> {
    ASSIGN_OR_RETURN(recovered, Recover(recovery, directory));
    recovered.machine = nullptr;
    import.first_state = FirstStateOf(recovered, import);
    datum::archive::Lineage lineage;
    lineage.set_timeline_id(recovered.newest_timeline_id);
    ASSIGN_OR_RETURN(const auto engine, OpenOfflineEngine(directory));
    return store::BeginCluster(import, lineage.SerializeAsString(), engine.get());
  };
  ASSIGN_OR_RETURN(*restored, RestoreState(options, build));
  return recovered;
}

absl::StatusOr<Recovered> RestoreBackupFile(const RecoveryOptions& recovery,
                                            const BackupTarget& target, const OnSaved& on_saved) {
  ASSIGN_OR_RETURN(const std::string work, MakeWorkDirectory(target));
  const absl::Cleanup remove_work = [&work] { DataDir::RemoveAll(work); };
  ASSIGN_OR_RETURN(Recovered recovered, Recover(recovery, work + "/state"));
  RETURN_IF_ERROR(SaveMachine(*recovered.machine, target, on_saved).status());
  recovered.machine = nullptr;
  return recovered;
}

}  // namespace server::archive
