// SPDX-License-Identifier: Apache-2.0

#include "server/start/restoring/source.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/file.h"
#include "base/http_client/url_text.h"
#include "base/log_values.h"
#include "base/status.h"
#include "common/when.h"
#include "glog/logging.h"
#include "server/archive/layout/sealed.h"
#include "server/archive/objects/open_store.h"
#include "server/archive/recovery/inventory.h"
#include "server/archive/recovery/restore.h"
#include "server/backups/offline_state.h"
#include "server/backups/plain_backup.h"
#include "server/backups/stopped_member.h"
#include "server/config/invalid.h"
#include "server/disk/data_dir.h"
#include "server/disk/directory_format.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/member_folder.h"
#include "server/disk/noted_revision.h"
#include "store/kv_machine.h"

namespace server {
namespace {

constexpr char kMemberSource[] = "member:";

absl::Status OfRestoreFlag(const char* flag, const absl::Status& status) {
  return status.ok() ? status : Invalid(flag, std::string(status.message()));
}

absl::StatusOr<archive::Target> RestoreTarget(const std::string& text) {
  archive::Target target;
  if (text.empty()) return target;
  // The members may run in different time zones.
  const auto moment = common::ParseMoment(text, absl::UTCTimeZone());
  RETURN_IF_ERROR(OfRestoreFlag("restore-to", moment.status()));
  if (moment->ago_ms() > 0)
    return Invalid("restore-to", "write a date and time, because the restore may begin much later");
  if (moment->has_revision()) target.revision = moment->revision();
  if (moment->has_time_ms()) target.time_ms = moment->time_ms();
  return target;
}

absl::Status RestoreFile(const std::string& path, RestoreOptions options) {
  options.snapshot = path;
  return RestoreSnapshot(options).status();
}

RestoreSource FileSource(const std::string& path, uint64_t rank) {
  return {{rank}, "the backup " + path, std::bind_front(RestoreFile, path)};
}

RestoreSource EmptySource() {
  const auto build = [](const store::ImportOptions&,
                        const std::string& state) -> absl::StatusOr<store::Imported> {
    ASSIGN_OR_RETURN(const auto machine, OpenOfflineState(state));
    machine->Flush();
    return store::Imported{.format = machine->format()};
  };
  return {{1}, "an empty store", [build](const RestoreOptions& options) {
            return RestoreState(options, build).status();
          }};
}

// The rank by which members compare their data. As in Raft, the log with the highest term and then
// the highest index has all acknowledged entries. The number of restores comes first, because each
// restore begins with term 1 again.
std::vector<uint64_t> RankOf(const store::KvMachine& machine, uint64_t restores) {
  return {restores, machine.applied().term.value(), machine.applied().index.value(),
          static_cast<uint64_t>(machine.revision())};
}

// For each part of the rank, the highest value among the folders set-aside-NUMBER. Other set-aside
// folders come from restores and removals, which have replaced their data on purpose.
std::vector<uint64_t> RankAside(const std::string& data_dir, const std::string& work) {
  std::vector<uint64_t> highest(4);
  for (const std::string& name : NamesIn(data_dir)) {
    absl::string_view label = name;
    const std::string copy = work + "/aside";
    if (uint64_t number = 0; !absl::ConsumePrefix(&label, "set-aside-") ||
                             !absl::SimpleAtoi(label, &number) || !DataDir::Make(copy).ok())
      continue;
    std::string damage;
    if (const auto opened = OpenStoppedMember(absl::StrCat(data_dir, "/", name), copy, &damage);
        opened.ok())
      std::ranges::transform(highest, RankOf(**opened, 0), highest.begin(), std::ranges::max);
    DataDir::RemoveAll(copy);
  }
  return highest;
}

absl::StatusOr<RestoreSource> DirectorySource(const std::string& path, uint64_t restores,
                                              const std::string& work) {
  if (!HasLogOrState(path)) {
    // Only a takeover reads etcd's log, so this data has no rank.
    if (const auto folder = MemberFolder::Read(path);
        folder.ok() && folder->kind == MemberFolder::Kind::kOfEtcd) {
      return RestoreSource{.text = absl::StrCat("data of etcd in ", folder->database(),
                                                ", which a start without --restore-id takes over "
                                                "if member/ is directly in --data-dir"),
                           .rank_aside = {UINT64_MAX}};
    }
    RestoreSource none = {.text = "no data in " + path, .rank_aside = RankAside(path, work)};
    for (const std::string& name : NamesIn(path)) {
      if (name.starts_with("set-aside-"))
        absl::StrAppend(&none.text, ", but data in ", path, "/", name);
    }
    return none;
  }
  RETURN_IF_ERROR(base::CheckFormatKnown("data directory " + path, StatedFormat(path)));
  const std::string copy = work + "/copy";
  RETURN_IF_ERROR(DataDir::Make(copy));
  std::string damage;
  auto opened = OpenStoppedMember(path, copy, &damage);
  if (absl::IsDataLoss(opened.status()))
    return RestoreSource{.text = std::string(opened.status().message())};
  ASSIGN_OR_RETURN(std::shared_ptr<store::KvMachine> machine, std::move(opened));
  const uint64_t term = machine->applied().term.value();
  const uint64_t index = machine->applied().index.value();
  RestoreSource source = {
      RankOf(*machine, restores),
      absl::StrCat(path, " with revision ", machine->revision(), ", term ", term, ", index ", index,
                   damage.empty() ? "" : ", but ", damage)};
  for (const store::Member& member : machine->membership().members)
    source.members[member.name()] = {member.peer_urls().begin(), member.peer_urls().end()};
  source.restore = [machine = std::move(machine), copy,
                    file = work + kSourceFile](const RestoreOptions& options) mutable {
    RETURN_IF_ERROR(SaveMachine(*machine, {file}, [](uint64_t, uint64_t) {}).status());
    machine = nullptr;
    DataDir::RemoveAll(copy);
    return RestoreFile(file, options);
  };
  return source;
}

absl::StatusOr<SnapshotStatus> ReadBackup(const Config& config, const std::string& work,
                                          const std::string& path) {
  ASSIGN_OR_RETURN(const auto identities, age::ReadIdentities(config.restore.identity_file));
  absl::StatusOr<SnapshotStatus> found;
  RETURN_IF_ERROR(WithPlainBackup(path, identities, work, [&](const std::string& plain) {
    found = ReadSnapshotStatus(plain);
    return found.status();
  }));
  return found;
}

// True if the newer backup has a lower revision by accident. A copied or rolled-back directory
// writes such backups.
bool LacksWritesOf(const SnapshotStatus& newest, const SnapshotStatus& other) {
  const store::Ancestry& ancestry = newest.ancestry;
  const bool went_back_on_purpose =
      store::HasReplaced(ancestry, other.ancestry) ||
      (ancestry.origin() == store::Ancestry::RESTORED && ancestry.id() != other.ancestry.id());
  return ancestry.id() != 0 && other.summary.revision > newest.summary.revision &&
         !went_back_on_purpose;
}

// The time and the path of the last backup up to that time. The numbers of a directory's backups
// give their order, because its clock may have been set.
absl::StatusOr<std::pair<int64_t, std::string>> LastBackupUntil(int64_t seconds,
                                                                const BackupTraces& traces) {
  std::pair<int64_t, std::string> newest;
  for (const auto& [owner, backups] : traces.in_order) {
    std::pair<int64_t, std::string> last;
    std::pair<int64_t, std::string> latest;
    std::string rival;
    for (const auto& [number, backup] : backups) {
      if (backup.first >= latest.first) latest = backup;
      if (backup.first > seconds) continue;
      last = backup;
      rival = latest == last ? "" : latest.second;
    }
    if (!rival.empty() && seconds != INT64_MAX / 1000) {
      return Invalid("restore-to", absl::StrCat("the clock was set back between ", rival, " and ",
                                                last.second, ". Name a file in --restore-from"));
    }
    newest = std::max(newest, last);
  }
  return newest;
}

absl::StatusOr<RestoreSource> NewestBackup(const Config& config, const std::string& work,
                                           const BackupTraces& traces,
                                           const archive::Target& target) {
  if (target.revision)
    return Invalid("restore-to", "a backup is chosen by a time, not by a revision");
  if (traces.backups.empty()) return RestoreSource{.text = "no backups"};
  ASSIGN_OR_RETURN(const auto last,
                   LastBackupUntil(target.time_ms.value_or(INT64_MAX) / 1000, traces));
  const auto& [seconds, path] = last;
  if (path.empty())
    return RestoreSource{.text = "no backup before " + traces.backups.begin()->second};
  const absl::StatusOr<SnapshotStatus> newest = ReadBackup(config, work, path);
  if (absl::IsDataLoss(newest.status()))
    return RestoreSource{.text = absl::StrCat(newest.status().message(),
                                              ". --restore-to chooses an earlier backup")};
  RETURN_IF_ERROR(newest.status());
  RestoreSource source = FileSource(path, static_cast<uint64_t>(seconds));
  // Members that have started together write their backups in the same second.
  source.rank.push_back(static_cast<uint64_t>(newest->summary.revision));
  absl::StrAppend(&source.text, " with revision ", newest->summary.revision);
  source.ancestry = newest->ancestry;
  for (const std::string& other : traces.last_of_each) {
    if (other == path || target.time_ms) continue;
    const absl::StatusOr<SnapshotStatus> older = ReadBackup(config, work, other);
    if (older.ok() && LacksWritesOf(*newest, *older)) {
      return Invalid("restore-from",
                     absl::StrCat("the newest backup is ", source.text, ", but ", other,
                                  " has revision ", older->summary.revision, ". Name the file"));
    }
  }
  return source;
}

absl::StatusOr<std::shared_ptr<archive::ObjectStore>> OpenSourceStore(const Config& config,
                                                                      const std::string& url) {
  auto store =
      archive::OpenStore({url, config.archive.instance_credentials, config.min_free_bytes});
  RETURN_IF_ERROR(OfRestoreFlag("restore-from", store.status()));
  return *std::move(store);
}

absl::StatusOr<RestoreSource> ArchiveSource(const Config& config, const std::string& url,
                                            const archive::Target& target) {
  if (url.empty()) return Invalid("restore-from", "'archive' needs --archive-url");
  ASSIGN_OR_RETURN(const auto store, OpenSourceStore(config, url));
  ASSIGN_OR_RETURN(const archive::Inventory inventory, archive::ListArchive(store.get()));
  if (inventory.head.encrypted() && config.restore.identity_file.empty())
    return Invalid("restore-identity-file", "the archive is encrypted");
  const auto restore = [store, target](const RestoreOptions& options) -> absl::Status {
    const auto count = [&](uint64_t done, uint64_t all) {
      return options.on_progress(base::ShareOf(done, all));
    };
    Restored restored;
    auto replayed = archive::RestoreDirectory(
        {store.get(), options.identities, target, count, count}, options, &restored);
    if (absl::IsOutOfRange(replayed.status())) {
      return absl::OutOfRangeError(absl::StrCat(
          replayed.status().message(), ". Without --restore-to, the newest moment is restored"));
    }
    ASSIGN_OR_RETURN(const archive::Recovered recovered, std::move(replayed));
    for (const absl::Status& fault : recovered.faults)
      LOG(WARNING) << "restore passes over a backup error=" << base::Quoted(fault.message());
    LOG(INFO) << "archive replayed to=" << base::Quoted(archive::MomentText(recovered.point));
    return absl::OkStatus();
  };
  return RestoreSource{
      {1},
      absl::StrCat("the archive ", url, ", which ends at ",
                   archive::MomentText(inventory.head.end()),
                   config.restore.to.empty() ? "" : ", but only up to " + config.restore.to),
      restore};
}

absl::StatusOr<RestoreSource> BucketSource(const Config& config, const std::string& url,
                                           const std::string& work) {
  const size_t end = std::min(url.find('?'), url.size());
  const size_t slash = url.rfind('/', end);
  const std::string name =
      http_client::DecodePercent(url.substr(slash + 1, end - slash - 1)).value_or("");
  ASSIGN_OR_RETURN(const auto store,
                   OpenSourceStore(config, url.substr(0, slash) + url.substr(end)));
  RETURN_IF_ERROR(store->Read(name, 1, [](std::string_view) { return absl::OkStatus(); }));
  const auto restore = [store, name,
                        path = work + kSourceFile](const RestoreOptions& options) -> absl::Status {
    ASSIGN_OR_RETURN(const auto file, base::PosixFileSystem().Open(path, /*create=*/true));
    uint64_t size = 0;
    RETURN_IF_ERROR(store->Read(name, UINT64_MAX, [&](std::string_view bytes) {
      RETURN_IF_ERROR(options.on_progress(0));
      return file->WriteAt(std::exchange(size, size + bytes.size()), bytes);
    }));
    return RestoreFile(path, options);
  };
  return RestoreSource{{1}, "the backup " + url, restore};
}

absl::StatusOr<RestoreSource> PathSource(const Config& config, const std::string& given,
                                         const std::string& work) {
  const std::string path = std::filesystem::path(config.backup.directory) / given;
  std::error_code error;
  if (std::filesystem::is_directory(path, error))
    return DirectorySource(DataFolderOf(path), 0, work);
  return error ? RestoreSource{.text = absl::StrCat(path, ": ", error.message())}
               : FileSource(path, 1);
}

}  // namespace

absl::StatusOr<RestoreSource> FindRestoreSource(const Config& config,
                                                const datum::disk::Identity& identity,
                                                const BackupTraces& traces,
                                                const std::string& work) {
  const std::string& from = config.restore.from;
  ASSIGN_OR_RETURN(const archive::Target target, RestoreTarget(config.restore.to));
  const bool is_url = from.contains("://");
  const std::string path = from.substr(0, from.find('?'));
  if (from == "backups") return NewestBackup(config, work, traces, target);
  if (from == "archive") return ArchiveSource(config, config.archive.url, target);
  if (is_url && !path.ends_with(".db") && !path.ends_with(".age")) {
    absl::StatusOr<RestoreSource> found = ArchiveSource(config, from, target);
    if (found.ok() || !from.starts_with("s3://") || !config.restore.to.empty() ||
        absl::IsUnavailable(found.status()))
      return found;
    // Other tools give their backups no suffix.
    absl::StatusOr<RestoreSource> backup = BucketSource(config, from, work);
    return backup.ok() ? backup : found;
  }
  if (!config.restore.to.empty())
    return Invalid("restore-to", "it is only for 'backups' and archives");
  if (from == kEmptySource) return EmptySource();
  if (from == "members" || from == kMemberSource + config.name)
    return DirectorySource(config.data_dir, identity.restore_ids().size(), work);
  if (from.starts_with(kMemberSource)) return RestoreSource{.text = "another name"};
  if (from.starts_with("file://"))
    return Invalid("restore-from", "write the path of a backup without file://");
  return is_url ? BucketSource(config, from, work) : PathSource(config, from, work);
}

int64_t HighestKnownRevision(const Config& config, const BackupTraces& traces,
                             const std::string& work) {
  int64_t highest = std::max(traces.restored_revision, NotedRevision(config.data_dir));
  for (const std::string& folder : DataFoldersIn(config.data_dir)) {
    if (const auto etcd = ReadSnapshotStatus(folder + "/member/snap/db"); etcd.ok())
      highest = std::max(highest, etcd->summary.revision);
    const std::string copy = work + "/revisions";
    if (!HasLogOrState(folder) || !DataDir::Make(copy).ok()) continue;
    highest = std::max(highest, HighestRevisionIn(folder, copy));
    DataDir::RemoveAll(copy);
  }
  // The directory may be an older copy.
  for (const std::string& path : traces.last_of_each) {
    if (const auto backup = ReadBackup(config, work, path); backup.ok())
      highest = std::max(highest, backup->summary.revision);
  }
  return highest;
}

bool HasSourceFiles(Config config, const datum::peer::SourceFiles& wanted) {
  config.backup.directory = wanted.backup_directory();
  config.restore.identity_file.clear();
  if (wanted.from() == "backups") {
    const auto traces = ReadBackupTraces(config);
    const auto target = RestoreTarget(wanted.to());
    if (!traces.ok() || !target.ok()) return false;
    const absl::StatusOr<RestoreSource> backup =
        NewestBackup(config, /*work=*/"", *traces, *target);
    return backup.ok() ? !backup->rank.empty() : absl::IsUnauthenticated(backup.status());
  }
  const std::string path = std::filesystem::path(config.backup.directory) / wanted.from();
  if (HasLogOrState(DataFolderOf(path))) return true;
  const absl::StatusOr<SnapshotStatus> file = ReadSnapshotStatus(path);
  return file.ok() ? file->hash_checked : absl::IsUnauthenticated(file.status());
}

}  // namespace server
