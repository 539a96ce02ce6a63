// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/object_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/calendar.h"
#include "base/file.h"
#include "base/random.h"
#include "base/status.h"
#include "server/archive/objects/owned_files.h"
#include "server/backups/disk_reserve.h"

namespace server::archive {
namespace {

namespace fs = std::filesystem;

// No object can have this name.
constexpr char kDrafts[] = "_unfinished";

// "a" and "a/b" for "a/b/c".
std::vector<std::string> FoldersOf(const std::string& name) {
  std::vector<std::string> folders;
  for (size_t at = name.find('/'); at != std::string::npos; at = name.find('/', at + 1)) {
    folders.push_back(name.substr(0, at));
  }
  return folders;
}

absl::Status RenameUnlessTaken(const std::string& from, const std::string& to) {
  if (renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) == 0) {
    return absl::OkStatus();
  }
  // NFS does not know the flag, but a link replaces nothing either.
  if ((errno == EINVAL || errno == ENOSYS) && link(from.c_str(), to.c_str()) == 0) {
    unlink(from.c_str());
    return absl::OkStatus();
  }
  return absl::ErrnoToStatus(errno, "create " + to);
}

}  // namespace

// A missing parent may be a disk that is not mounted. That must not look like an empty archive.
absl::Status ObjectFiles::CheckParent() const {
  const fs::path parent = fs::path(root_).parent_path();
  std::error_code error;
  const fs::path needed = fs::is_symlink(root_, error) ? fs::path(root_) : parent;
  if (fs::is_directory(needed, error)) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("the folder ", needed.string(), " is missing"));
}

absl::Status ObjectFiles::MakeRoot() const {
  if (access(PathOf(kDrafts).c_str(), F_OK) == 0) return absl::OkStatus();
  base::PosixFileSystem files;
  RETURN_IF_ERROR(CheckParent());
  RETURN_IF_ERROR(files.MakeDirectory(root_));
  RETURN_IF_ERROR(files.SyncDirectory(fs::path(root_).parent_path()));
  return MakeOwnedFolder(PathOf(kDrafts), FolderOfWriter());
}

// New files get the owner of this folder, because only the archive's writer creates it. The root
// may belong to an administrator, and other folders to anybody.
std::string ObjectFiles::FolderOfWriter() const { return PathOf("log"); }

absl::StatusOr<uint64_t> ObjectFiles::LocationId() const {
  struct stat root = {};
  if (stat(root_.c_str(), &root) == 0) return root.st_ino;
  if (errno != ENOENT) return absl::ErrnoToStatus(errno, "stat " + root_);
  RETURN_IF_ERROR(CheckParent());
  return 0;
}

std::string ObjectFiles::NewDraft() const {
  return absl::StrCat(PathOf(kDrafts), "/", absl::Hex(base::EntropySeed()));
}

absl::Status ObjectFiles::Write(const std::string& draft, uint64_t offset, std::string_view bytes,
                                uint64_t left) const {
  RETURN_IF_ERROR(MakeRoot());
  RETURN_IF_ERROR(CheckReserve(root_, bytes.size() + left, min_free_bytes_));
  if (offset == 0) RETURN_IF_ERROR(MakeOwnedFile(draft, FolderOfWriter()));
  ASSIGN_OR_RETURN(const auto file, base::PosixFileSystem().Open(draft, /*create=*/false));
  RETURN_IF_ERROR(file->WriteAt(offset, bytes));
  return file->Sync();
}

absl::Status ObjectFiles::Publish(const std::string& draft, const std::string& name) const {
  base::PosixFileSystem files;
  const std::vector<std::string> folders = FoldersOf(name);
  absl::Status renamed = RenameUnlessTaken(draft, PathOf(name));
  // Delete may remove a new folder while it is still empty.
  for (int attempt = 0; attempt < 8 && absl::IsNotFound(renamed); ++attempt) {
    renamed = absl::OkStatus();
    for (const std::string& folder : folders) {
      renamed.Update(MakeOwnedFolder(PathOf(folder), FolderOfWriter()));
    }
    if (renamed.ok()) renamed = RenameUnlessTaken(draft, PathOf(name));
  }
  if (!renamed.ok() && !absl::IsAlreadyExists(renamed)) return renamed;
  // Whoever made a folder or the object may have died before it synced.
  for (const std::string& folder : folders) RETURN_IF_ERROR(files.SyncDirectory(PathOf(folder)));
  RETURN_IF_ERROR(files.SyncDirectory(root_));
  return renamed;
}

absl::Status ObjectFiles::DeleteDrafts(base::Duration idle) const {
  const auto names = base::PosixFileSystem().List(PathOf(kDrafts));
  if (absl::IsNotFound(names.status())) return CheckParent();
  RETURN_IF_ERROR(names.status());
  for (const std::string& name : *names) {
    const std::string path = absl::StrCat(PathOf(kDrafts), "/", name);
    struct stat draft = {};
    if (stat(path.c_str(), &draft) != 0) continue;
    if (std::chrono::seconds(base::CalendarMs() / 1000 - draft.st_mtime) < idle) continue;
    if (unlink(path.c_str()) != 0 && errno != ENOENT) {
      return absl::ErrnoToStatus(errno, "remove " + path);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> ObjectFiles::Read(const std::string& name, uint64_t offset,
                                              size_t bytes) const {
  const std::string path = PathOf(name);
  // base::FileSystem would open it for writing.
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) {
    const int error = errno;
    if (error == ENOENT) RETURN_IF_ERROR(CheckParent());
    return absl::ErrnoToStatus(error, "open " + path);
  }
  const absl::Cleanup close_file = [file] { close(file); };
  struct stat found = {};
  if (fstat(file, &found) != 0) return absl::ErrnoToStatus(errno, "stat " + path);
  const uint64_t size = found.st_size;
  std::string piece(std::min<uint64_t>(bytes, size - std::min(size, offset)), '\0');
  for (size_t filled = 0; filled < piece.size();) {
    const ssize_t got = pread(file, &piece[filled], piece.size() - filled, offset + filled);
    if (got < 0 && errno == EINTR) continue;
    if (got <= 0) return absl::ErrnoToStatus(got == 0 ? EIO : errno, "read " + path);
    filled += got;
  }
  // The kernel's read-ahead ends when the descriptor is closed, so ask for the next pieces.
  if (offset > 0) posix_fadvise(file, offset + bytes, 4 * bytes, POSIX_FADV_WILLNEED);
  return piece;
}

absl::StatusOr<std::vector<std::string>> ObjectFiles::NamesAfter(const std::string& folder,
                                                                 const std::string& after) const {
  std::vector<std::string> names;
  std::error_code error;
  fs::directory_iterator entry(PathOf(folder), error);
  for (; !error && entry != fs::directory_iterator(); entry.increment(error)) {
    std::string name = folder + entry->path().filename().string();
    if (!IsObjectName(name)) continue;
    if (std::error_code deleted; entry->is_directory(deleted)) name += '/';
    if (name > after || (name.ends_with('/') && after.starts_with(name))) names.push_back(name);
  }
  if (error == std::errc::no_such_file_or_directory) {
    RETURN_IF_ERROR(CheckParent());
  } else if (error) {
    return absl::ErrnoToStatus(error.value(), "list " + PathOf(folder));
  }
  std::ranges::sort(names);
  return names;
}

absl::Status ObjectFiles::List(const std::string& folder, const std::string& after,
                               size_t count_max, std::vector<ListedObject>* found) const {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, NamesAfter(folder, after));
  for (const std::string& name : names) {
    if (found->size() >= count_max) break;
    const std::string path = PathOf(name);
    if (name.ends_with('/')) {
      RETURN_IF_ERROR(List(name, after, count_max, found));
    } else if (struct stat file = {}; stat(path.c_str(), &file) == 0) {
      found->push_back({name, static_cast<uint64_t>(file.st_size)});
    } else if (errno != ENOENT) {
      return absl::ErrnoToStatus(errno, "stat " + path);
    }
  }
  return absl::OkStatus();
}

absl::Status ObjectFiles::Delete(const std::string& name) const {
  const absl::Status removed = base::PosixFileSystem().Remove(PathOf(name));
  RETURN_IF_ERROR(absl::IsNotFound(removed) ? CheckParent() : removed);
  std::vector<std::string> folders = FoldersOf(name);
  while (!folders.empty() && rmdir(PathOf(folders.back()).c_str()) == 0) folders.pop_back();
  return absl::OkStatus();
}

}  // namespace server::archive
