// SPDX-License-Identifier: Apache-2.0

#include "server/backups/restore.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "base/named_thread.h"
#include "base/sha256.h"
#include "base/status.h"
#include "server/backups/hash_check.h"
#include "server/backups/offline_state.h"
#include "server/backups/plain_backup.h"
#include "server/config/config.h"
#include "server/disk/data_dir.h"
#include "server/disk/directory_format.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/first_files.h"
#include "server/disk/member_folder.h"
#include "store/backup/new_cluster.h"
#include "store/backup/state_bucket.h"
#include "store/bolt/bolt_reader.h"

namespace server {
namespace {

// The size of a database is a multiple of this. In a snapshot file, a hash follows the database.
constexpr uint64_t kBlockBytes = 512;

absl::StatusOr<uint64_t> FileBytes(const std::string& path) {
  struct stat found = {};
  if (stat(path.c_str(), &found) != 0) {
    return absl::NotFoundError(absl::StrCat(path, ": ", strerror(errno)));
  }
  if (!S_ISREG(found.st_mode)) {
    return absl::InvalidArgumentError(absl::StrCat(path, " is not a file"));
  }
  return static_cast<uint64_t>(found.st_size);
}

// Returns the size of the database in the file. It needs a hash behind it, unless `skip` is set.
absl::StatusOr<uint64_t> DatabaseBytes(const std::string& path, bool skip) {
  ASSIGN_OR_RETURN(const uint64_t bytes, FileBytes(path));
  if (IsPlaceholder(path)) {
    return absl::InvalidArgumentError(absl::StrCat(
        path,
        " is Datum's placeholder, and has no data. `datumctl snapshot save --data-dir=DIR FILE` "
        "saves a stopped member"));
  }
  const bool has_hash = bytes % kBlockBytes == base::kSha256Bytes;
  if (!has_hash) {
    if (skip && bytes % kBlockBytes == 0) return bytes;
    return absl::DataLossError(absl::StrCat(
        path, " has no SHA-256 at its end: the file is truncated, or it is not a snapshot",
        skip ? ""
             : ". For a copy of a member's own database, which has none, use --skip-hash-check"));
  }
  return bytes - base::kSha256Bytes;
}

absl::Status CheckHash(const std::string& path, uint64_t database_bytes) {
  ASSIGN_OR_RETURN(const bool right, HashIsRight(path, database_bytes));
  if (right) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat(path, " is damaged: its content does not match its SHA-256"));
}

Config ConfigOf(const RestoreOptions& options) {
  Config config;
  config.name = options.name;
  config.data_dir = options.data_dir.empty() ? options.name + ".datum" : options.data_dir;
  config.initial_cluster = options.initial_cluster;
  config.initial_cluster_token = options.initial_cluster_token;
  config.initial_advertise_peer_urls = options.initial_advertise_peer_urls;
  return config;
}

store::ImportOptions ImportOptionsOf(const RestoreOptions& options, const InitialCluster& cluster) {
  store::ImportOptions import;
  std::vector<raft::NodeId> voters;
  for (const InitialMember& initial : cluster.members) {
    store::Member& member = import.members.emplace_back();
    member.set_id(initial.id);
    member.set_name(initial.name);
    for (const std::string& url : initial.peer_urls) member.add_peer_urls(url);
    voters.push_back(raft::NodeId(initial.id));
  }
  import.configuration = raft::Configuration(std::move(voters), {});
  import.position = store::kFirstPosition;
  import.bump_revision = options.bump_revision;
  import.mark_compacted = options.mark_compacted;
  import.accept_auth_off = options.accept_auth_off;
  return import;
}

// Removes what an interrupted restore has left. Otherwise it would be mixed with the new state, and
// deleted keys could appear again.
absl::Status RemoveUnfinished(const std::string& data_dir) {
  const std::string mark = absl::StrCat(data_dir, "/", kUnfinishedRestore);
  std::error_code error;
  if (!std::filesystem::exists(mark, error)) return absl::OkStatus();
  // Fails while the other restore still runs.
  ASSIGN_OR_RETURN(const auto directory, DataDir::Open(data_dir));
  for (const std::string& path : FormatFilesIn(data_dir)) DataDir::RemoveAll(path);
  for (const std::string& path : {directory->state(1), directory->log(), directory->meta(),
                                  data_dir + "/meta-copy", data_dir + "/lock", mark}) {
    DataDir::RemoveAll(path);
  }
  return absl::OkStatus();
}

// True for the data directory of the etcd member whose database is being restored.
bool IsInPlace(const std::string& data_dir, const std::string& snapshot) {
  std::error_code error;
  return std::filesystem::equivalent(EtcdDatabaseIn(data_dir), snapshot, error) &&
         !Exists(data_dir + "/meta");
}

absl::Status NotEmpty(const std::string& data_dir) {
  return absl::FailedPreconditionError(
      absl::StrCat("data directory ", data_dir, " is not empty; nothing was changed"));
}

absl::StatusOr<store::Imported> Import(const std::string& snapshot, uint64_t database_bytes,
                                       const store::ImportOptions& import,
                                       const std::string& state) {
  ASSIGN_OR_RETURN(const auto file, store::bolt::FileReader::Open(snapshot, database_bytes));
  ASSIGN_OR_RETURN(const auto engine, OpenOfflineEngine(state));
  return store::ImportSnapshot(*file, import, engine.get());
}

absl::StatusOr<store::Imported> ImportChecked(const RestoreOptions& options,
                                              uint64_t database_bytes, store::ImportOptions import,
                                              const std::string& state) {
  import.spool_path = state + "/spool";
  // Both read the file at the same time, so the disk reads it once.
  absl::Status checked;
  std::atomic<bool> is_damaged = false;
  import.on_progress = [&](double done) {
    return is_damaged ? checked : options.on_progress(done);
  };
  base::NamedThread check("hash", [&] {
    if (!options.skip_hash_check) checked = CheckHash(options.snapshot, database_bytes);
    is_damaged = !checked.ok();
  });
  auto imported = Import(options.snapshot, database_bytes, import, state);
  check.Join();
  RETURN_IF_ERROR(checked);
  return imported;
}

absl::StatusOr<store::Imported> Build(const RestoreOptions& options, const Config& config,
                                      const InitialCluster& cluster, BuildState build) {
  ASSIGN_OR_RETURN(const auto directory, DataDir::Open(config.data_dir));
  base::PosixFileSystem files;
  const std::string mark = absl::StrCat(directory->path(), "/", kUnfinishedRestore);
  RETURN_IF_ERROR(files.Open(mark, true).status());
  RETURN_IF_ERROR(files.SyncDirectory(directory->path()));
  const store::ImportOptions import = ImportOptionsOf(options, cluster);
  auto imported = build(import, directory->state(1));
  if (imported.ok() && options.amend) imported = options.amend(import, directory->state(1));
  RETURN_IF_ERROR(imported.status());
  RETURN_IF_ERROR(directory->RaiseFormat(imported->format));
  FirstFiles first = {cluster.cluster_id,
                      cluster.self,
                      store::kFirstPosition.term,
                      store::kFirstPosition,
                      {store::kFirstPosition.index, import.configuration}};
  datum::start::Roster* const roster = first.notes.mutable_roster();
  roster->set_cluster_id(cluster.cluster_id);
  roster->set_index(store::kFirstPosition.index.value());
  roster->mutable_members()->Assign(import.members.begin(), import.members.end());
  *roster->mutable_ancestry() = imported->ancestry;
  roster->mutable_ancestry()->set_origin(store::Ancestry::RESTORED);
  RETURN_IF_ERROR(WriteFirstFiles(*directory, config, first));
  RETURN_IF_ERROR(files.Remove(mark));
  RETURN_IF_ERROR(files.SyncDirectory(directory->path()));
  return imported;
}

// Returns the new cluster.
absl::StatusOr<InitialCluster> Prepare(const RestoreOptions& options) {
  if (options.bump_revision < 0) {
    return absl::InvalidArgumentError("--bump-revision: it must not be negative");
  }
  const Config config = ConfigOf(options);
  RETURN_IF_ERROR(config.Validate());
  ASSIGN_OR_RETURN(InitialCluster cluster, ComputeInitialCluster(config));
  RETURN_IF_ERROR(RemoveUnfinished(config.data_dir));
  if (!NamesIn(config.data_dir).empty() && !IsInPlace(config.data_dir, options.snapshot))
    return NotEmpty(config.data_dir);
  return cluster;
}

absl::StatusOr<Restored> BuildOrRemove(const RestoreOptions& options, const InitialCluster& cluster,
                                       BuildState build) {
  const Config config = ConfigOf(options);
  std::error_code ignored;
  const bool existed = std::filesystem::exists(config.data_dir, ignored);
  const std::vector<std::string> names_before = NamesIn(config.data_dir);
  auto imported = Build(options, config, cluster, build);
  if (!imported.ok()) {
    for (const std::string& name : NamesIn(config.data_dir)) {
      if (std::binary_search(names_before.begin(), names_before.end(), name)) continue;
      DataDir::RemoveAll(absl::StrCat(config.data_dir, "/", name));
    }
    if (!existed) std::filesystem::remove(config.data_dir, ignored);
    return imported.status();
  }
  return Restored{config.data_dir, *imported};
}

bool NeedsMemberFolder(const RestoreOptions& options) {
  const std::string data_dir = ConfigOf(options).data_dir;
  return options.only_member_folder && !IsInPlace(data_dir, options.snapshot) &&
         !Exists(absl::StrCat(data_dir, "/", kUnfinishedRestore));
}

absl::StatusOr<Restored> InMemberFolder(
    RestoreOptions options,
    absl::FunctionRef<absl::StatusOr<Restored>(const RestoreOptions&)> restore) {
  const std::string data_dir = ConfigOf(options).data_dir;
  const MemberFolder folder{data_dir + "/member"};
  const bool is_repeated = Exists(folder.restoring());
  const bool is_wiped = !Exists(folder.path) && Exists(absl::StrCat(data_dir, "/", kMemberMark));
  if (!NamesIn(data_dir).empty() && !is_repeated && !is_wiped) return NotEmpty(data_dir);
  if (DataDir::IsInUse(data_dir) || DataDir::IsInUse(folder.restoring()))
    return absl::UnavailableError(absl::StrCat("data directory ", data_dir, " is in use"));
  const bool existed = Exists(data_dir);
  options.data_dir = folder.restoring();
  options.only_member_folder = false;
  const auto fill = [&]() -> absl::StatusOr<Restored> {
    // The folder itself stays, because it keeps a server from starting.
    for (const std::string& name : NamesIn(options.data_dir))
      DataDir::RemoveAll(absl::StrCat(options.data_dir, "/", name));
    RETURN_IF_ERROR(DataDir::Make(options.data_dir));
    RETURN_IF_ERROR(DataDir::Make(data_dir));
    DataDir::RemoveAll(folder.database());
    RETURN_IF_ERROR(WritePlaceholder(data_dir).status());
    ASSIGN_OR_RETURN(const Restored restored, restore(options));
    base::PosixFileSystem files;
    RETURN_IF_ERROR(files.Rename(folder.restoring(), folder.restored()));
    RETURN_IF_ERROR(files.SyncDirectory(folder.path));
    return Restored{data_dir, restored.imported};
  };
  absl::StatusOr<Restored> restored = fill();
  // After a wipe, the unfinished folder stays. Otherwise the next start would serve an empty store.
  if (!restored.ok() && !Exists(absl::StrCat(data_dir, "/", kMemberMark)))
    DataDir::RemoveAll(existed ? folder.path : data_dir);
  return restored;
}

absl::StatusOr<SnapshotStatus> ReadPlainStatus(const std::string& path) {
  SnapshotStatus status;
  ASSIGN_OR_RETURN(status.bytes, FileBytes(path));
  // A copy of a member's own database has no hash.
  const bool skip = status.bytes % kBlockBytes == 0;
  ASSIGN_OR_RETURN(const uint64_t bytes, DatabaseBytes(path, skip));
  status.hash_checked = !skip;
  if (!skip) RETURN_IF_ERROR(CheckHash(path, bytes));
  ASSIGN_OR_RETURN(const auto file, store::bolt::FileReader::Open(path, bytes));
  ASSIGN_OR_RETURN(status.summary, store::SummarizeSnapshot(*file));
  if (const auto saved = store::ReadStateBucket(*file); saved.ok() && saved->has_value())
    status.ancestry = (*saved)->ancestry;
  return status;
}

}  // namespace

absl::StatusOr<Restored> RestoreState(const RestoreOptions& options, BuildState build) {
  if (NeedsMemberFolder(options))
    return InMemberFolder(options, [&](const auto& inner) { return RestoreState(inner, build); });
  ASSIGN_OR_RETURN(const InitialCluster cluster, Prepare(options));
  return BuildOrRemove(options, cluster, build);
}

absl::StatusOr<Restored> RestoreSnapshot(const RestoreOptions& options) {
  if (NeedsMemberFolder(options)) return InMemberFolder(options, RestoreSnapshot);
  ASSIGN_OR_RETURN(const InitialCluster cluster, Prepare(options));
  absl::StatusOr<Restored> restored;
  const auto restore = [&](const std::string& plain) {
    RestoreOptions of_plain = options;
    of_plain.snapshot = plain;
    ASSIGN_OR_RETURN(const uint64_t bytes, DatabaseBytes(plain, options.skip_hash_check));
    restored = BuildOrRemove(options, cluster, std::bind_front(ImportChecked, of_plain, bytes));
    return restored.status();
  };
  RETURN_IF_ERROR(
      WithPlainBackup(options.snapshot, options.identities, ConfigOf(options).data_dir, restore));
  return restored;
}

absl::StatusOr<SnapshotStatus> ReadSnapshotStatus(const std::string& path,
                                                  const std::vector<age::Identity>& identities) {
  absl::StatusOr<SnapshotStatus> found;
  const auto read = [&](const std::string& plain) {
    found = ReadPlainStatus(plain);
    return found.status();
  };
  RETURN_IF_ERROR(WithPlainBackup(path, identities, TemporaryDirectory(), read));
  return found;
}

}  // namespace server
