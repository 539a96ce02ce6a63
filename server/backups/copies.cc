// SPDX-License-Identifier: Apache-2.0

#include "server/backups/copies.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <system_error>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "base/status.h"
#include "base/version.h"
#include "proto/start.pb.h"
#include "server/backups/plain_backup.h"
#include "server/backups/stopped_member.h"
#include "server/disk/directory_format.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/lost_promises.h"
#include "server/disk/member_folder.h"
#include "server/disk/trail_file.h"
#include "store/format/datum.h"
#include "store/format/keys.h"
#include "store/format/read_record.h"
#include "store/kv_machine.h"

namespace server {
namespace {

// Reads a copy of the file meta-copy, because the original may be read-only.
void ReadIdentity(const std::string& work, Copy* copy) {
  namespace fs = std::filesystem;
  std::error_code missing;
  fs::copy_file(copy->path + "/meta-copy", work + "/meta-copy", missing);
  fs::permissions(work + "/meta-copy", fs::perms::owner_read | fs::perms::owner_write, missing);
  base::PosixFileSystem files;
  const auto promises = PeekPromises(&files, work);
  if (!promises.ok()) return;
  const datum::disk::Identity identity = (*promises)->identity().value_or(datum::disk::Identity());
  copy->member = identity.member_name();
  copy->cluster_id = identity.cluster_id();
  datum::start::Notes notes;
  if (!notes.ParseFromString((*promises)->notes())) return;
  copy->ancestry = notes.roster().ancestry();
  copy->has_forked = notes.has_forked();
}

absl::Status ReadCopy(Copy* copy) {
  RETURN_IF_ERROR(base::CheckFormatKnown("data directory " + copy->path, StatedFormat(copy->path)));
  ASSIGN_OR_RETURN(const auto work, MakeScratchDirectory());
  ReadIdentity(*work, copy);
  copy->trail = ReadTrailFile(copy->path);
  // This does not lock the directory, because a member that waits for this comparison holds the
  // lock.
  if (Exists(absl::StrCat(copy->path, "/", kUnfinishedRestore)))
    return absl::DataLossError("its restore was not finished");
  ASSIGN_OR_RETURN(const auto machine, OpenStoppedMember(copy->path, *work, &copy->damage));
  copy->revision = machine->revision();
  copy->users = machine->auth();
  copy->has_authentication = machine->auth_enabled();
  copy->term = machine->applied().term.value();
  copy->index = machine->applied().index.value();
  for (const store::Member& member : machine->membership().members) {
    if (!member.data_dir_uuid().empty()) copy->directories.push_back(member.data_dir_uuid());
    if (!member.is_learner()) copy->voters.push_back(member.name());
  }
  return machine->WithView([&](const std::shared_ptr<const store::View>& view) {
    ASSIGN_OR_RETURN(const store::Ancestry recorded, store::ReadAncestry(*view->reader));
    // After --force-new-cluster, only the notes know the new incarnation. A standby has no notes.
    if (recorded.edition() > copy->ancestry.edition()) copy->ancestry = recorded;
    // Prefer the state's trail, which has more terms than the file. But end it where the file does,
    // because the state may have applied entries that were never committed.
    ASSIGN_OR_RETURN(store::Trail whole, store::ReadTrail(*view->reader));
    whole.set_term(copy->trail.term());
    whole.set_index(copy->trail.index());
    if (store::HasAllOf(whole, copy->trail)) copy->trail = std::move(whole);
    ASSIGN_OR_RETURN(copy->time_ms, store::ReadTimeOfRevision(*view->reader, copy->revision));
    return absl::OkStatus();
  });
}

bool AreOneIncarnation(const Copy& a, const Copy& b) {
  if (a.has_forked != b.has_forked || store::HaveForked(a.trail, b.trail)) return false;
  if (a.ancestry.id() != 0 && b.ancestry.id() != 0) return a.ancestry.id() == b.ancestry.id();
  return a.cluster_id == b.cluster_id &&
         std::ranges::find_first_of(a.directories, b.directories) != a.directories.end();
}

}  // namespace

Copy CopyIn(const std::string& data_dir) {
  Copy copy{data_dir};
  copy.read = ReadCopy(&copy);
  return copy;
}

absl::StatusOr<std::vector<Copy>> FindCopies(const std::string& data_dir) {
  RETURN_IF_ERROR(base::PosixFileSystem().List(data_dir).status());
  const std::vector<std::string> names = NamesIn(data_dir);
  std::vector<Copy> copies;
  if (HasLogOrState(data_dir)) copies.push_back(CopyIn(data_dir));
  if (const auto folder = MemberFolder::Read(data_dir);
      folder.ok() && folder->kind == MemberFolder::Kind::kRestored) {
    copies.push_back(CopyIn(folder->restored()));
    if (copies.size() == 1) copies[0].path = data_dir;
  }
  for (const std::string& name : names) {
    const std::filesystem::path path = std::filesystem::path(data_dir) / name;
    std::error_code error;
    if ((!name.starts_with("set-aside-") && name != "next") || !is_directory(path, error)) continue;
    ASSIGN_OR_RETURN(const std::vector<Copy> aside, FindCopies(path));
    copies.insert(copies.end(), aside.begin(), aside.end());
  }
  return copies;
}

std::vector<const Copy*> NewestCopies(const std::vector<Copy>& copies) {
  std::vector<const Copy*> newest;
  for (const Copy& copy : copies) {
    // Of two equal copies, the first one counts. Each start of an only voter raises its term, so
    // the term alone would prefer an old copy that somebody has opened.
    const auto is_newer = [&](const Copy& other) {
      return other.read.ok() &&
             (store::HasReplaced(other.ancestry, copy.ancestry) ||
              (AreOneIncarnation(other, copy) && other.revision >= copy.revision &&
               std::tuple(other.term, other.index, &copy) >
                   std::tuple(copy.term, copy.index, &other)));
    };
    if (copy.read.ok() && std::ranges::none_of(copies, is_newer)) newest.push_back(&copy);
  }
  return newest;
}

}  // namespace server
