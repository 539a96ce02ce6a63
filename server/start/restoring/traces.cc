// SPDX-License-Identifier: Apache-2.0

#include "server/start/restoring/traces.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/file.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/archive/layout/catalog.h"
#include "server/archive/layout/chain.h"
#include "server/backups/backup_folder.h"
#include "server/backups/disk_thread.h"

namespace server {
namespace {

constexpr base::Duration kTracesPatience = std::chrono::seconds(10);

// The beginning of the name of a file that records a restore. "=ID=REVISION" follows. The file is
// hidden, because scripts take the newest file of the directory for a backup.
std::string RestoreMark(const Config& config) {
  return absl::StrCat(".", config.name, ".restored");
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
  std::map<std::string, std::pair<uint64_t, std::string>> last;
  for (const std::string& name : *names) {
    const std::vector<std::string> mark = absl::StrSplit(name, '=');
    if (int64_t revision = 0; mark.size() == 3 && mark[0] == RestoreMark(config) &&
                              absl::SimpleAtoi(mark[2], &revision)) {
      traces.has_restored |= mark[1] == config.restore.id;
      traces.restored_revision = std::max(traces.restored_revision, revision);
    }
    const std::string plain(
        absl::StripSuffix(absl::StripSuffix(name, kKeepSuffix), kUpgradeSuffix));
    const std::optional<BackupName> backup = BackupName::Parse(plain);
    if (!backup || backup->member != config.name || backup->is_unfinished) continue;
    const std::string path = absl::StrCat(directory, "/", name);
    if (plain == name) {
      traces.backups.emplace(backup->unix_seconds, path);
      traces.in_order[backup->owner][backup->number] = {backup->unix_seconds, path};
    }
    auto& known = last[plain == name ? backup->owner : name];
    known = std::max(known, {backup->number, path});
  }
  for (const auto& [owner, backup] : last) traces.last_of_each.push_back(backup.second);
  return traces;
}

start::Traces TracesInBackups(const Config& config) {
  const absl::StatusOr<BackupTraces> found = ReadBackupTraces(config);
  if (!found.ok()) return {found.status()};
  return {.data = found->backups.empty()
                      ? ""
                      : "backups of earlier data, the newest " + found->backups.rbegin()->second,
          .has_restore = found->has_restored};
}

start::Traces TracesInArchive(const Config& config, archive::ObjectStore* archive) {
  if (archive == nullptr) return {};
  const auto log = archive::LastLinkNumber(archive, 0);
  archive::Catalog catalog(archive);
  start::Traces traces = {log.ok() && *log == 0 ? catalog.Refresh() : log.status()};
  if (!traces.read.ok()) return traces;
  if (*log != 0 || !catalog.backups().empty()) traces.data = "earlier data in the archive";
  if (config.restore.id.empty()) return traces;
  const absl::Status read = archive->Read(archive::RestoreName(config.restore.id), 1,
                                          [](std::string_view) { return absl::OkStatus(); });
  if (!absl::IsNotFound(read)) traces.read = read;
  traces.has_restore = read.ok();
  return traces;
}

void NoteRestore(const std::string& id, archive::ObjectStore* archive) {
  const absl::Status created =
      archive == nullptr ? absl::OkStatus() : archive->Create(archive::RestoreName(id), id);
  LOG_IF(WARNING, !created.ok() && !absl::IsAlreadyExists(created))
      << "restore not noted error=" << base::Quoted(created.message());
}

void NoteRestores(const Config& config, const std::vector<std::string>& ids, int64_t revision) {
  const std::string& directory = config.backup.directory;
  if (directory.empty() || ids.empty()) return;
  const absl::Status noted = DiskThread(directory).Run(
      kTracesPatience, [directory, ids, revision, mark = RestoreMark(config)] {
        base::PosixFileSystem files;
        RETURN_IF_ERROR(files.MakeDirectory(directory));
        for (const std::string& id : ids) {
          const std::string path = absl::StrCat(directory, "/", mark, "=", id, "=", revision);
          RETURN_IF_ERROR(files.Open(path, /*create=*/true).status());
        }
        return files.SyncDirectory(directory);
      });
  LOG_IF(WARNING, !noted.ok()) << "restore not noted error=" << base::Quoted(noted.message());
}

}  // namespace server
