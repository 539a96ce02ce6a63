// SPDX-License-Identifier: Apache-2.0

#include "server/start/host/inspection.h"

#include <cstdint>
#include <filesystem>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "base/status.h"
#include "server/archive/standby/standby_directory.h"
#include "server/disk/directory_swap.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/lost_promises.h"
#include "server/disk/noted_revision.h"
#include "server/disk/one_owner.h"
#include "server/disk/trail_file.h"
#include "server/start/roster.h"
#include "store/log/raft_log_recovery.h"

namespace server::start {
namespace {

absl::StatusOr<Directory::Standby> StandbyIn(const std::string& data_dir) {
  const absl::StatusOr<archive::StandbyState> state = archive::ReadStandbyState(data_dir);
  if (absl::IsNotFound(state.status())) return Directory::Standby::kNever;
  RETURN_IF_ERROR(state.status());
  if (state->stage() == archive::StandbyState::PROMOTED) return Directory::Standby::kPromoted;
  return state->stage() == archive::StandbyState::PROMOTING ? Directory::Standby::kPromotes
                                                            : Directory::Standby::kFollows;
}

void AddPromises(const store::Promises& promises, Directory* directory) {
  directory->identity = promises.identity().value_or(Identity());
  Notes notes;
  if (!notes.ParseFromString(promises.notes())) notes.Clear();
  // meta-copy ends each record with a write number, which parses as an unknown field.
  directory->identity.DiscardUnknownFields();
  notes.DiscardUnknownFields();
  directory->voters = promises.configuration().second.voters().size();
  directory->has_voted = promises.hard_state().current_term != raft::Term{};
  directory->is_unused = directory->has_member() && directory->has_data && promises.boots() == 0 &&
                         promises.configuration().first == raft::Index(1);
  directory->notes = ValidNotes(notes, directory->identity, promises.boots());
  // Release 0.3 has restored this directory without noting how many voters to await. With the
  // largest number, --initial-cluster decides.
  if (directory->is_unused && !notes.has_roster() && !directory->identity.restore_ids().empty()) {
    Ancestry* const ancestry = directory->notes.mutable_roster()->mutable_ancestry();
    ancestry->set_origin(Ancestry::RESTORED);
    ancestry->set_voters_awaited(UINT32_MAX);
  }
}

}  // namespace

std::string AbsolutePath(const std::string& path) {
  std::error_code error;
  return (std::filesystem::absolute(path, error) / "").lexically_normal().parent_path();
}

absl::StatusOr<Directory> InspectDirectory(const std::string& data_dir) {
  Directory directory;
  directory.path = AbsolutePath(data_dir);
  directory.notes.mutable_segments();
  // DataDir::Open says what is wrong with a path that cannot be listed.
  if (NamesIn(data_dir).empty()) return directory;
  const std::vector<std::string> files = OwnData(data_dir);
  directory.has_files = !files.empty();
  directory.has_data = HasLogOrState(data_dir);
  directory.has_unfinished_swap = HasUnfinishedSwap(data_dir);
  directory.has_unfinished_import = Exists(absl::StrCat(data_dir, "/", kUnfinishedRestore));
  directory.has_unfinished_takeover = Exists(absl::StrCat(data_dir, "/", kVoteFile));
  ASSIGN_OR_RETURN(directory.standby, StandbyIn(data_dir));
  ASSIGN_OR_RETURN(directory.folder, MemberFolder::Read(data_dir));
  directory.has_kept_database = Exists(directory.folder.kept_database());
  directory.has_unfinished_import |= Exists(directory.folder.restoring());
  base::PosixFileSystem disk;
  directory.noted_revision = NotedRevision(data_dir);
  directory.one_owner = CheckOneOwner(data_dir);
  if (!directory.one_owner.ok()) directory.trust_file = TrustFileOf(directory.path);
  const auto promises = PeekPromises(&disk, data_dir);
  if (absl::IsDataLoss(promises.status())) return directory;
  RETURN_IF_ERROR(promises.status());
  AddPromises(**promises, &directory);
  directory.was_emptied =
      (*promises)->boots() > 0 && !directory.has_data && !Exists(data_dir + "/meta");
  if (directory.one_owner.ok())
    NoteSegments(data_dir, directory.identity.data_dir_uuid(), &directory.notes);
  directory.trail = ReadTrailFile(data_dir);
  return directory;
}

absl::StatusOr<UnnotedEntries> InspectLog(const std::string& data_dir) {
  base::PosixFileSystem disk;
  ASSIGN_OR_RETURN(const auto promises, PeekPromises(&disk, data_dir));
  store::RaftLogRecovery log(&disk, data_dir + "/log", raft::Index(UINT64_MAX),
                             /*must_exist=*/false);
  if (Exists(data_dir + "/log")) RETURN_IF_ERROR(log.Read());
  store::IndexedConfiguration newest = promises->configuration();
  if (!log.configurations.empty() && log.configurations.back().first > newest.first)
    newest = log.configurations.back();
  // With other voters, the membership can have changed without this member at any later index.
  return UnnotedEntries{.last =
                            newest.second.voters().size() > 1 ? UINT64_MAX : newest.first.value()};
}

}  // namespace server::start
