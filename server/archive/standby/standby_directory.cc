// SPDX-License-Identifier: Apache-2.0

#include "server/archive/standby/standby_directory.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "base/log_values.h"
#include "base/pause.h"
#include "base/progress.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/archive/layout/catalog.h"
#include "server/archive/layout/full_backup.h"
#include "server/archive/role.h"
#include "server/backups/offline_state.h"
#include "server/disk/data_dir.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/first_files.h"
#include "server/disk/member_folder.h"
#include "server/disk/space_watch.h"
#include "store/backup/new_cluster.h"

namespace server::archive {
namespace {

constexpr char kStateFile[] = "/standby";
constexpr char kStagedState[] = "/standby-next";
constexpr base::Duration kLoadPause = std::chrono::milliseconds(500);

absl::Status CheckRoom(const Config& config, uint64_t bytes) {
  ASSIGN_OR_RETURN(const DiskSpace space, ReadDiskSpace(config.data_dir));
  if (bytes + SoftLimitOf(space, config.min_free_bytes) <= space.free_bytes)
    return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat("the full backup has ", base::MebiBytes(bytes),
                                                   " MiB, but the data disk has ",
                                                   base::MebiBytes(space.free_bytes), " MiB free"));
}

// Takes the newest backup that can be read.
absl::Status StageFirstBackup(const Config& config, ObjectStore* store,
                              const std::function<bool()>& must_stop, StandbyState* state) {
  Catalog catalog(store);
  RETURN_IF_ERROR(catalog.Refresh());
  absl::Status staged = catalog.faults().empty()
                            ? absl::UnavailableError("the archive has no full backup yet")
                            : catalog.faults()[0];
  for (size_t i = catalog.backups().size(); i-- > 0;) {
    staged = StageBackup(config, store, catalog.backups()[i], must_stop, state);
    if (!absl::IsDataLoss(staged) && !absl::IsPermissionDenied(staged)) break;
    LOG(ERROR) << "standby passes over a backup error=" << base::Quoted(staged.message());
  }
  return staged;
}

absl::Status WaitForBackup(const Config& config, ObjectStore* store,
                           const std::function<bool()>& must_stop, StandbyState* state) {
  for (Attempts attempts("standby load"); !must_stop(); base::Pause(kLoadPause)) {
    absl::Status staged = StageFirstBackup(config, store, must_stop, state);
    if (absl::IsUnauthenticated(staged))
      return absl::FailedPreconditionError(
          absl::StrCat("--standby-identity-file: ", staged.message()));
    if (staged.ok() || absl::IsDataLoss(staged)) return staged;
    attempts.Note(staged);
  }
  return absl::CancelledError("ended before the first start");
}

// Gives the state in state-1 an empty log and new promises.
absl::Status RenewFiles(const Config& config, const DataDir& directory, const StandbyState& state,
                        raft::LogPosition position,
                        const store::IndexedConfiguration& configuration) {
  for (const std::string& path : {directory.log(), directory.meta(),
                                  directory.path() + "/meta-copy", directory.path() + "/leases"}) {
    DataDir::RemoveAll(path);
  }
  return WriteFirstFiles(directory, config,
                         {state.cluster_id(), state.member_id(), position.term, position,
                          configuration, state.data_dir_uuid()});
}

absl::Status TakeStaged(const Config& config, const DataDir& directory, StandbyState* state) {
  if (const std::string staged = directory.path() + kStagedState; Exists(staged)) {
    DataDir::RemoveAll(directory.state(1));
    RETURN_IF_ERROR(base::PosixFileSystem().Rename(staged, directory.state(1)));
  }
  const Point& point = state->backup().point();
  RETURN_IF_ERROR(RenewFiles(config, directory, *state,
                             {raft::Term(point.term()), raft::Index(point.index())}, {}));
  state->set_stage(StandbyState::FOLLOWING);
  return WriteStandbyState(directory.path(), *state);
}

absl::Status FinishPromotion(const Config& config, const DataDir& directory, StandbyState* state) {
  store::ImportOptions options = {
      .configuration = raft::Configuration({raft::NodeId(state->member_id())}),
      .position = store::kFirstPosition,
      .bump_revision = state->bump_revision(),
      .mark_compacted = state->bump_revision() > 0,
      .first_state = state->cluster_id()};
  store::Member& self = options.members.emplace_back();
  self.set_id(state->member_id());
  self.set_name(config.name);
  self.set_data_dir_uuid(state->data_dir_uuid());
  for (const std::string& url : config.initial_advertise_peer_urls) self.add_peer_urls(url);
  // Opening the engine would create an empty state in place of the missing one.
  if (!Exists(directory.state(1))) return absl::DataLossError(directory.state(1) + " is missing");
  ASSIGN_OR_RETURN(const auto engine, OpenOfflineEngine(directory.state(1)));
  options.known.set_origin(store::Ancestry::PROMOTED);
  options.known.set_highest_revision(state->last().highest_revision());
  if (options.bump_revision > 0) {
    // The archive has the new revision already, but BeginCluster counts from the highest known one.
    ASSIGN_OR_RETURN(const store::AppliedRecord numbers, store::ReadAppliedRecord(*engine));
    ASSIGN_OR_RETURN(const store::Ancestry parent, store::ReadAncestry(*engine));
    options.bump_revision -=
        std::max({numbers.revision, parent.highest_revision(), options.known.highest_revision()}) -
        numbers.revision;
  }
  RETURN_IF_ERROR(
      store::BeginCluster(options, state->lineage().SerializeAsString(), engine.get()).status());
  RETURN_IF_ERROR(RenewFiles(config, directory, *state, options.position,
                             {options.position.index, options.configuration}));
  state->set_stage(StandbyState::PROMOTED);
  return WriteStandbyState(directory.path(), *state);
}

StandbyState NewState() {
  StandbyState state;
  state.set_cluster_id(base::EntropySeed());
  state.set_member_id(base::EntropySeed());
  state.set_data_dir_uuid(DataDir::NewUuid());
  return state;
}

}  // namespace

absl::StatusOr<StandbyState> ReadStandbyState(const std::string& data_dir) {
  const std::string path = data_dir + kStateFile;
  if (!Exists(path)) return absl::NotFoundError(path + " is missing");
  ASSIGN_OR_RETURN(const auto file, base::PosixFileSystem().Open(path, /*create=*/false));
  ASSIGN_OR_RETURN(const std::string content, file->ReadAt(0, 2 * kSealedBytesMax));
  std::string_view bytes = content;
  StandbyState state;
  RETURN_IF_ERROR(Unseal(path, &bytes, &state).status());
  return state;
}

absl::Status WriteStandbyState(const std::string& data_dir, const StandbyState& state) {
  base::PosixFileSystem files;
  return base::ReplaceFile(&files, data_dir + kStateFile, Seal(state)).status();
}

absl::Status StageBackup(const Config& config, ObjectStore* store, const Manifest& backup,
                         const std::function<bool()>& must_stop, StandbyState* state) {
  ASSIGN_OR_RETURN(const auto identities, age::ReadIdentities(config.archive.identity_file));
  const std::string staged = config.data_dir + kStagedState;
  RETURN_IF_ERROR(CheckRoom(config, backup.bytes()));
  LOG(INFO) << "standby loads a backup name=" << backup.name() << " timeline=" << backup.timeline()
            << " revision=" << backup.point().revision()
            << " size_mib=" << base::MebiBytes(backup.bytes());
  Pin pin(store);
  base::ProgressLog progress("standby load progress");
  const absl::Status loaded = DownloadBackup(store, backup, identities, staged, [&](double done) {
    pin.Hold(backup.first_link());
    progress.Note(done);
    return must_stop() ? absl::CancelledError("the load was ended") : absl::OkStatus();
  });
  if (!loaded.ok()) DataDir::RemoveAll(staged);
  RETURN_IF_ERROR(loaded);
  RETURN_IF_ERROR(base::PosixFileSystem().SyncDirectory(config.data_dir));
  StandbyState next = *state;
  next.set_stage(StandbyState::LOADED);
  *next.mutable_backup() = backup;
  next.clear_last();
  next.clear_has_caught_up();
  RETURN_IF_ERROR(WriteStandbyState(config.data_dir, next));
  *state = std::move(next);
  return absl::OkStatus();
}

absl::Status CompletePromotion(const Config& config) {
  ASSIGN_OR_RETURN(const auto directory, DataDir::Open(config.data_dir));
  ASSIGN_OR_RETURN(StandbyState state, ReadStandbyState(config.data_dir));
  DataDir::RemoveAll(config.data_dir + kStagedState);
  return FinishPromotion(config, *directory, &state);
}

absl::StatusOr<StandbyState> PrepareStandby(const Config& config, ObjectStore* store,
                                            const std::function<bool()>& must_stop) {
  absl::StatusOr<StandbyState> found = ReadStandbyState(config.data_dir);
  if (absl::IsNotFound(found.status())) found = NewState();
  ASSIGN_OR_RETURN(StandbyState state, std::move(found));
  ASSIGN_OR_RETURN(const auto directory, DataDir::Open(config.data_dir));
  if (state.stage() != StandbyState::LOADED) DataDir::RemoveAll(config.data_dir + kStagedState);
  // Without this, an older release would take the directory for that of a member.
  RETURN_IF_ERROR(directory->RaiseFormat(base::kNewestFormat));
  const bool has_identity = Exists(directory->meta()) || Exists(config.data_dir + "/meta-copy");
  if (state.stage() == StandbyState::EMPTY ||
      (state.stage() == StandbyState::FOLLOWING && !has_identity)) {
    RETURN_IF_ERROR(WaitForBackup(config, store, must_stop, &state));
  }
  if (state.stage() == StandbyState::LOADED)
    RETURN_IF_ERROR(TakeStaged(config, *directory, &state));
  RETURN_IF_ERROR(ClaimMemberFolder(config.data_dir));
  return state;
}

}  // namespace server::archive
