// SPDX-License-Identifier: Apache-2.0

#include "server/disk/first_files.h"

#include "base/file.h"
#include "base/random.h"
#include "base/status.h"
#include "server/disk/lost_promises.h"
#include "server/disk/one_owner.h"
#include "store/log/raft_log.h"

namespace server {
namespace {

absl::Status BeginLog(base::FileSystem* files, const DataDir& directory, raft::LogPosition after) {
  store::RaftLogOptions options;
  options.directory = directory.log();
  options.random_seed = base::EntropySeed();
  store::RaftLogContents contents;
  ASSIGN_OR_RETURN(const auto log, store::RaftLog::Open(files, options, &contents));
  log->Restart(after);
  return files->SyncDirectory(directory.path());
}

}  // namespace

absl::Status WriteFirstFiles(const DataDir& directory, const Config& config,
                             const FirstFiles& first) {
  base::PosixFileSystem files;
  if (first.position.index != raft::Index{}) {
    RETURN_IF_ERROR(BeginLog(&files, directory, first.position));
  }
  ASSIGN_OR_RETURN(const auto promises, OpenPromises(&files, directory));
  promises->SaveHardState({.current_term = first.term});
  promises->SaveConfiguration(first.configuration.first, first.configuration.second);
  datum::start::Notes notes = first.notes;
  NoteSegments(directory.path(), first.data_dir_uuid, &notes);
  promises->SaveNotes(notes.SerializeAsString());
  datum::disk::Identity identity;
  identity.set_cluster_id(first.cluster_id);
  identity.set_member_id(first.member_id);
  identity.set_member_name(config.name);
  identity.set_cluster_token(config.initial_cluster_token);
  identity.set_data_dir_uuid(first.data_dir_uuid);
  // Written last, because a directory without an identity belongs to no member.
  promises->SaveIdentity(identity);
  NoteOwner(&files, directory, *promises, notes.SerializeAsString());
  return files.SyncDirectory(directory.path());
}

}  // namespace server
