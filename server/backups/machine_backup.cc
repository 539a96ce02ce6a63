// SPDX-License-Identifier: Apache-2.0

#include "server/backups/machine_backup.h"

#include <cerrno>
#include <cstdlib>

#include "base/status.h"
#include "server/backups/backup_file.h"
#include "server/backups/backup_stream.h"
#include "server/backups/plain_backup.h"
#include "store/kv_machine.h"

namespace server {

absl::StatusOr<int64_t> SaveMachine(const store::KvMachine& machine, const BackupTarget& target,
                                    const OnSaved& on_saved) {
  ASSIGN_OR_RETURN(const auto output, OpenBackupOutput(target));
  ASSIGN_OR_RETURN(const auto snapshot, machine.PlanEtcdSnapshot(BackupVersion()));
  RETURN_IF_ERROR(
      StreamBackup(snapshot.get(), kFilePieceBytes, [&](std::string_view piece, uint64_t left) {
        on_saved(snapshot->bytes() - left, snapshot->bytes());
        return output->Add(piece);
      }));
  RETURN_IF_ERROR(output->Complete());
  return snapshot->revision();
}

absl::StatusOr<std::string> MakeWorkDirectory(const BackupTarget& target) {
  const bool is_beside = !target.is_standard_output() && target.recipients.empty();
  const std::string temporary = TemporaryDirectory();
  std::string work = (is_beside ? target.path : temporary + "/datum") + ".work-XXXXXX";
  if (mkdtemp(work.data()) != nullptr) return work;
  return absl::ErrnoToStatus(errno, is_beside ? "make a directory beside " + target.path
                                              : "make a directory in " + temporary + " (TMPDIR)");
}

}  // namespace server
