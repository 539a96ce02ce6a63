// SPDX-License-Identifier: Apache-2.0

#include "server/restoring/traces.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/file.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/archive/layout/catalog.h"
#include "server/archive/layout/chain.h"
#include "server/backups/backup_name.h"
#include "server/backups/disk_thread.h"

namespace server {
namespace {

constexpr base::Duration kTracesPatience = std::chrono::seconds(10);

// "=ID=REVISION" follows. Hidden, because scripts take the newest file of the directory for a
// backup.
std::string RestoreMark(const Config& config) {
  return absl::StrCat(".", config.name, ".restored");
}

std::string RestoreObject(const Config& config) {
  return "restores/" + absl::BytesToHexString(config.restore.id);
}

std::string InBackups(const Config* config) {
  const absl::StatusOr<BackupTraces> traces = ReadBackupTraces(*config);
  // The scheduled backups report a broken directory. It has never kept a member from starting.
  if (!traces.ok() || traces->backups.empty()) return "";
  return "backups of earlier data, the newest " + traces->backups.rbegin()->second;
}

std::string InArchive(archive::ObjectStore* store) {
  if (store == nullptr) return "";
  const auto log = store->List(archive::kLogFolder, "", 1);
  archive::Catalog catalog(store);
  const absl::Status read = log.ok() && log->empty() ? catalog.Refresh() : log.status();
  if (!read.ok())
    return absl::StrCat("an archive that may have data, and cannot be read: ", read.message());
  return log->empty() && catalog.backups().empty() ? "" : "earlier data in the archive";
}

}  // namespace

absl::StatusOr<BackupTraces> ReadBackupTraces(const Config& config) {
  const std::string& directory = config.backup.directory;
  BackupTraces traces;
  if (directory.empty()) return traces;
  const auto names = std::make_shared<std::vector<std::string>>();
  const absl::Status listed =
      DiskThread(directory).Run(kTracesPatience, [directory, names]() -> absl::Status {
        ASSIGN_OR_RETURN(*names, base::PosixFileSystem().List(directory));
        return absl::OkStatus();
      });
  if (!absl::IsNotFound(listed)) RETURN_IF_ERROR(listed);
  for (const std::string& name : *names) {
    const std::vector<std::string> mark = absl::StrSplit(name, '=');
    if (int64_t revision = 0; mark.size() == 3 && mark[0] == RestoreMark(config) &&
                              absl::SimpleAtoi(mark[2], &revision)) {
      traces.has_restored |= mark[1] == config.restore.id;
      traces.restored_revision = std::max(traces.restored_revision, revision);
    }
    const std::optional<BackupName> backup = BackupName::Parse(name);
    if (!backup || backup->member != config.name || backup->is_unfinished) continue;
    traces.backups.emplace(backup->unix_seconds, absl::StrCat(directory, "/", name));
  }
  return traces;
}

absl::StatusOr<bool> ArchiveHasRestore(const Config& config, archive::ObjectStore* archive) {
  if (archive == nullptr) return false;
  const absl::Status read =
      archive->Read(RestoreObject(config), 1, [](std::string_view) { return absl::OkStatus(); });
  if (!absl::IsNotFound(read)) RETURN_IF_ERROR(read);
  return read.ok();
}

void NoteRestore(const Config& config, int64_t revision, archive::ObjectStore* archive) {
  const absl::Status created = archive == nullptr
                                   ? absl::OkStatus()
                                   : archive->Create(RestoreObject(config), config.restore.id);
  LOG_IF(WARNING, !created.ok() && !absl::IsAlreadyExists(created))
      << "restore not noted error=" << base::Quoted(created.message());
  const std::string& directory = config.backup.directory;
  if (directory.empty()) return;
  const absl::Status noted = DiskThread(directory).Run(
      kTracesPatience,
      [directory, mark = absl::StrCat(RestoreMark(config), "=", config.restore.id, "=", revision)] {
        base::PosixFileSystem files;
        RETURN_IF_ERROR(files.MakeDirectory(directory));
        RETURN_IF_ERROR(files.Open(absl::StrCat(directory, "/", mark), /*create=*/true).status());
        return files.SyncDirectory(directory);
      });
  LOG_IF(WARNING, !noted.ok()) << "restore not noted error=" << base::Quoted(noted.message());
}

FormerData FormerDataOf(const Config* config, archive::ObjectStore* archive) {
  return {std::bind_front(InBackups, config), std::bind_front(InArchive, archive)};
}

}  // namespace server
