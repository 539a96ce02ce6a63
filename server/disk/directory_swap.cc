// SPDX-License-Identifier: Apache-2.0

#include "server/disk/directory_swap.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/disk/directory_format.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/lost_promises.h"
#include "server/disk/member_folder.h"

namespace server {
namespace {

constexpr char kWork[] = "/restoring";
constexpr char kNext[] = "/next";
// A file in next/ that names the folder for the old files. It is removed when all are there.
constexpr char kAsideNote[] = "/aside";
// A file that marks next/ as Datum's, so that a user's folder of that name is left alone.
constexpr char kSwapMark[] = "/swap";

// A file in next/ that says that no new member replaces the old one.
constexpr char kWipeMark[] = "/wipe";

absl::Status SetWipedFilesAside(const DataDir& directory, const std::string& aside) {
  const std::string& path = directory.path();
  std::vector<std::string> names = OwnData(path);
  std::vector<std::string> of_format = FormatFilesIn(path);
  of_format.push_back(path + "/lock");
  for (const std::string& file : of_format) {
    const std::string name = file.substr(file.rfind('/') + 1);
    // After a crash, DataDir::Open has made these again.
    if (!Exists(absl::StrCat(aside, "/", name))) names.push_back(name);
  }
  RETURN_IF_ERROR(directory.SetAside(names, aside));
  for (const char* name : {kVoteFile, kMemberMark})
    DataDir::RemoveAll(absl::StrCat(path, "/", name));
  return base::PosixFileSystem().SyncDirectory(path);
}

absl::Status SetOldFilesAside(const DataDir& directory, const std::string& aside) {
  const std::string& path = directory.path();
  std::vector<std::string> names = OwnData(path);
  const bool has_data = Exists(aside) || Exists(directory.log()) || Exists(path + "/member") ||
                        !directory.StateNumbers().empty();
  names.insert(names.end(), {"member", kMemberMark, kVoteFile, kUnfinishedRestore});
  if (!has_data) {
    for (const std::string& name : names) DataDir::RemoveAll(absl::StrCat(path, "/", name));
    return base::PosixFileSystem().SyncDirectory(path);
  }
  RETURN_IF_ERROR(directory.SetAside(names, aside));
  // With its format file, the set-aside folder is a whole data directory, which older releases
  // refuse as before.
  ASSIGN_OR_RETURN(const auto old, DataDir::Open(aside));
  return old->RaiseFormat(directory.format());
}

absl::Status AmendIdentity(const std::string& path, const datum::disk::Identity& more) {
  base::PosixFileSystem files;
  ASSIGN_OR_RETURN(const auto directory, DataDir::Open(path));
  ASSIGN_OR_RETURN(const auto promises, OpenPromises(&files, *directory));
  datum::disk::Identity identity = promises->identity().value_or(datum::disk::Identity());
  identity.MergeFrom(more);
  promises->SaveIdentity(identity);
  return absl::OkStatus();
}

absl::Status Swap(DataDir* directory, const std::string& aside) {
  const std::string staged = StagedDirectory(*directory);
  base::PosixFileSystem files;
  RETURN_IF_ERROR(files.Open(staged + kSwapMark, /*create=*/true).status());
  RETURN_IF_ERROR(base::ReplaceFile(&files, staged + kAsideNote, aside).status());
  RETURN_IF_ERROR(files.Rename(staged, directory->path() + kNext));
  RETURN_IF_ERROR(files.SyncDirectory(directory->path()));
  return FinishSwap(directory);
}

}  // namespace

void RemoveWorkDirectory(const std::string& data_dir) {
  const std::string work = data_dir + kWork;
  if (!Exists(work + kSwapMark)) return;
  // The mark is deleted last, so that the next start completes an interrupted removal.
  for (const std::string& name : NamesIn(work)) {
    if ("/" + name != kSwapMark) DataDir::RemoveAll(absl::StrCat(work, "/", name));
  }
  DataDir::RemoveAll(work);
}

absl::StatusOr<std::string> ClearWorkDirectory(const DataDir& directory) {
  std::string work = directory.path() + kWork;
  DataDir::RemoveAll(work);
  RETURN_IF_ERROR(DataDir::Make(work));
  RETURN_IF_ERROR(base::PosixFileSystem().Open(work + kSwapMark, /*create=*/true).status());
  return work;
}

std::string StagedDirectory(const DataDir& directory) { return directory.path() + kWork + kNext; }

absl::Status SwapDirectory(DataDir* directory, const datum::disk::Identity& more,
                           const std::string& label) {
  RETURN_IF_ERROR(AmendIdentity(StagedDirectory(*directory), more));
  std::string aside = "/set-aside-" + label;
  for (int number = 2; Exists(directory->path() + aside); ++number)
    aside = absl::StrCat("/set-aside-", label, "-", number);
  return Swap(directory, aside);
}

absl::Status SwapForNothing(const std::string& data_dir, const std::string& mark,
                            const char* cause) {
  ASSIGN_OR_RETURN(const auto directory, DataDir::Open(data_dir));
  RETURN_IF_ERROR(ClearWorkDirectory(*directory).status());
  const std::string staged = StagedDirectory(*directory);
  RETURN_IF_ERROR(DataDir::Make(staged));
  RETURN_IF_ERROR(base::PosixFileSystem().Open(staged + kWipeMark, /*create=*/true).status());
  // If that folder exists, an older release has begun to fill it.
  const std::string aside =
      mark.empty() ? directory->NextSetAside().substr(data_dir.size()) : "/set-aside-" + mark;
  RETURN_IF_ERROR(Swap(directory.get(), aside));
  LOG(WARNING) << "data set aside to=" << base::Quoted(data_dir + aside)
               << " cause=" << base::Quoted(cause);
  return absl::OkStatus();
}

absl::Status SwapForRestored(const std::string& data_dir) {
  ASSIGN_OR_RETURN(const auto directory, DataDir::Open(data_dir));
  const MemberFolder folder{data_dir + "/member"};
  RETURN_IF_ERROR(base::CheckFormatKnown(folder.restored(), StatedFormat(folder.restored())));
  base::PosixFileSystem files;
  RETURN_IF_ERROR(files.Open(folder.restored() + kSwapMark, /*create=*/true).status());
  RETURN_IF_ERROR(files.SyncDirectory(folder.restored()));
  RETURN_IF_ERROR(files.Rename(folder.restored(), data_dir + kNext));
  RETURN_IF_ERROR(files.SyncDirectory(folder.path));
  RETURN_IF_ERROR(files.SyncDirectory(data_dir));
  return FinishSwap(directory.get());
}

bool HasUnfinishedSwap(const std::string& data_dir) {
  return Exists(data_dir + kNext + kSwapMark) || Exists(data_dir + kWork + kSwapMark);
}

absl::Status FinishSwap(DataDir* directory) {
  const std::string& path = directory->path();
  const std::string next = path + kNext;
  RemoveWorkDirectory(path);
  if (!Exists(next + kSwapMark)) return absl::OkStatus();
  base::PosixFileSystem files;
  if (Exists(next + kAsideNote)) {
    ASSIGN_OR_RETURN(const auto note, files.Open(next + kAsideNote, /*create=*/false));
    ASSIGN_OR_RETURN(const std::string aside, note->ReadAt(0, 256));
    RETURN_IF_ERROR(Exists(next + kWipeMark) ? SetWipedFilesAside(*directory, path + aside)
                                             : SetOldFilesAside(*directory, path + aside));
    RETURN_IF_ERROR(files.Remove(next + kAsideNote));
  }
  RETURN_IF_ERROR(files.SyncDirectory(next));
  RETURN_IF_ERROR(directory->RaiseFormat(StatedFormat(next)));
  for (const std::string& name : OwnData(next)) {
    RETURN_IF_ERROR(files.Rename(absl::StrCat(next, "/", name), absl::StrCat(path, "/", name)));
  }
  RETURN_IF_ERROR(files.SyncDirectory(path));
  // In one step, because a half-deleted next/ would block the next swap.
  RETURN_IF_ERROR(files.Rename(next, path + kWork));
  RemoveWorkDirectory(path);
  return files.SyncDirectory(path);
}

}  // namespace server
