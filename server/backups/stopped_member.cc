// SPDX-License-Identifier: Apache-2.0

#include "server/backups/stopped_member.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "base/status.h"
#include "base/version.h"
#include "server/backups/offline_state.h"
#include "server/backups/plain_backup.h"
#include "server/disk/data_dir.h"
#include "server/disk/directory_format.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/one_owner.h"
#include "store/kv_machine.h"
#include "store/log/raft_log_recovery.h"

namespace server {
namespace {

namespace fs = std::filesystem;
using Machine = std::unique_ptr<store::KvMachine>;

absl::Status CheckPaths(const std::string& data_dir, const BackupTarget& target) {
  base::PosixFileSystem files;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(data_dir));
  if (std::ranges::contains(names, kUnfinishedRestore)) {
    return absl::FailedPreconditionError(
        absl::StrCat("data directory ", data_dir, " has a restore that was not finished"));
  }
  if (std::ranges::none_of(names, [](const std::string& name) {
        return name == "log" || name.starts_with("state-");
      })) {
    return absl::FailedPreconditionError(
        absl::StrCat(data_dir, " is not the data directory of a Datum member"));
  }
  const std::string path = target.is_standard_output() ? TemporaryDirectory() : target.path;
  std::error_code error;
  fs::path above = fs::weakly_canonical(fs::absolute(path, error), error);
  for (; above.has_relative_path(); above = above.parent_path()) {
    if (!fs::equivalent(above, data_dir, error)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat(path, " is inside the data directory; choose another place"));
  }
  return base::CheckFormatKnown("data directory " + data_dir, StatedFormat(data_dir));
}

// Copies the files of a directory. A missing directory becomes an empty one.
absl::Status CopyFiles(const std::string& from, const std::string& to) {
  base::PosixFileSystem files;
  RETURN_IF_ERROR(files.MakeDirectory(to));
  const absl::StatusOr<std::vector<std::string>> names = files.List(from);
  if (absl::IsNotFound(names.status())) return absl::OkStatus();
  RETURN_IF_ERROR(names.status());
  for (const std::string& name : *names) {
    const fs::path source = fs::path(from) / name;
    const fs::path target = fs::path(to) / name;
    std::error_code error;
    if (name == "spare" || fs::is_directory(source, error)) continue;
    // Nothing here changes tables and segments, so they need no room. But a segment is opened for
    // writing.
    if (name.ends_with(".sst") || (from.ends_with("/log") && access(source.c_str(), W_OK) == 0)) {
      fs::create_symlink(fs::absolute(source, error), target, error);
      if (!error) continue;
    }
    // The original may be read-only.
    if (fs::copy_file(source, target, error)) {
      fs::permissions(target, fs::perms::owner_read | fs::perms::owner_write, error);
    }
    if (!error) continue;
    return absl::ErrnoToStatus(error.value(), absl::StrCat("copy ", source.string(), " to ", to));
  }
  return absl::OkStatus();
}

// A member that ended while it installed a snapshot has two states. Each has only committed
// entries. If none can be read, the result is an empty state, and `damage` says why.
absl::StatusOr<Machine> OpenNewestState(const std::string& data_dir, const std::string& work,
                                        std::string* damage) {
  Machine newest;
  for (const std::string& name : NamesIn(data_dir)) {
    if (!name.starts_with("state-")) continue;
    const std::string copy = absl::StrCat(work, "/", name);
    RETURN_IF_ERROR(CopyFiles(absl::StrCat(data_dir, "/", name), copy));
    absl::StatusOr<Machine> state = OpenOfflineState(copy);
    if (absl::IsDataLoss(state.status())) {
      *damage = absl::StrCat(" (", state.status().message(), ")");
      continue;
    }
    RETURN_IF_ERROR(state.status());
    if (newest == nullptr || (*state)->applied().index > newest->applied().index) {
      newest = *std::move(state);
    }
  }
  if (newest == nullptr) return OpenOfflineState(work + "/empty");
  return newest;
}

// Returns why entries may be missing, or nothing.
absl::StatusOr<std::string> ApplyLog(const std::string& directory, store::KvMachine* machine) {
  const raft::LogPosition applied = machine->applied();
  base::PosixFileSystem files;
  store::RaftLogRecovery log(&files, directory, applied.index, /*must_exist=*/true);
  RETURN_IF_ERROR(log.Read());
  if (applied.index < log.map.base().index) {
    return absl::StrCat("the state ends at entry ", applied.index.value(),
                        ", and the log begins after entry ", log.map.base().index.value());
  }
  // Otherwise the state is a snapshot from another member, which has replaced this log.
  if (applied.index <= log.map.last().index && log.map.TermAt(applied.index) == applied.term) {
    ApplyEntries(log.tail, machine);
  }
  return log.damage().empty() ? "" : "the log is damaged: " + log.damage();
}

}  // namespace

absl::StatusOr<Machine> OpenStoppedMember(const std::string& data_dir, const std::string& work,
                                          std::string* damage) {
  RETURN_IF_ERROR(CheckOneOwner(data_dir));
  std::string state_damage;
  ASSIGN_OR_RETURN(Machine machine, OpenNewestState(data_dir, work, &state_damage));
  RETURN_IF_ERROR(CopyFiles(data_dir + "/log", work + "/log"));
  ASSIGN_OR_RETURN(*damage, ApplyLog(work + "/log", machine.get()));
  if (machine->applied().index == raft::Index{}) {
    return absl::DataLossError(
        absl::StrCat("data directory ", data_dir, " has no data that can be read: ",
                     damage->empty() ? "its log is empty" : *damage, state_damage));
  }
  return machine;
}

int64_t HighestRevisionIn(const std::string& data_dir, const std::string& work) {
  std::string damage;
  const absl::StatusOr<Machine> state = OpenNewestState(data_dir, work, &damage);
  const int64_t revision = state.ok() ? (*state)->revision() : store::kEmptyStoreRevision;
  const uint64_t applied = state.ok() ? (*state)->applied().index.value() : 0;
  base::PosixFileSystem files;
  store::RaftLogRecovery log(&files, data_dir + "/log", raft::Index(UINT64_MAX),
                             /*must_exist=*/true);
  const uint64_t last = log.Read().ok() ? log.map.last().index.value() : 0;
  // An entry makes one revision at most.
  return revision + static_cast<int64_t>(std::max(last, applied) - applied);
}

absl::StatusOr<SavedMember> SaveStoppedMember(const std::string& data_dir,
                                              const BackupTarget& target, const OnSaved& on_saved) {
  RETURN_IF_ERROR(CheckPaths(data_dir, target));
  // The lock also keeps a member from starting meanwhile. A copy of a directory may lack the file.
  const std::string lock_path = LockPathIn(data_dir);
  const int lock = open(lock_path.c_str(), O_RDONLY | O_CLOEXEC);
  if (lock < 0 && errno != ENOENT) return absl::ErrnoToStatus(errno, "open " + lock_path);
  const absl::Cleanup unlock = [lock] {
    if (lock >= 0) close(lock);
  };
  if (lock >= 0 && flock(lock, LOCK_SH | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return absl::ErrnoToStatus(errno, "lock " + lock_path);
    return absl::UnavailableError(
        absl::StrCat("data directory ", data_dir,
                     " is in use by a running member; stop it, or use --endpoints instead"));
  }
  ASSIGN_OR_RETURN(const std::string work, MakeWorkDirectory(target));
  const absl::Cleanup remove_work = [&work] { DataDir::RemoveAll(work); };
  SavedMember saved;
  ASSIGN_OR_RETURN(const Machine machine, OpenStoppedMember(data_dir, work, &saved.damage));
  ASSIGN_OR_RETURN(saved.revision, SaveMachine(*machine, target, on_saved));
  saved.term = machine->applied().term.value();
  saved.index = machine->applied().index.value();
  return saved;
}

}  // namespace server
