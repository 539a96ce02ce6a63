// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/applications/synced_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "base/sha256.h"
#include "base/status.h"

namespace client {
namespace {

namespace fs = std::filesystem;

constexpr char kGoodLink[] = "good";
constexpr char kReloadMark[] = "reload";
constexpr char kRefusedMark[] = "refused";
constexpr char kTrialEnding[] = "-trial";

std::string UniqueName() { return absl::StrCat(absl::Hex(base::EntropySeed() >> 32)); }

std::string DigestOfFiles(const Files& files) {
  base::Sha256 digest;
  for (const auto& [name, content] : files) {
    digest.Add(absl::StrCat(name.size(), " ", content.size(), " ", name));
    digest.Add(content);
  }
  // A link target of this length fits into the inode, so it can be written on a full disk.
  return absl::BytesToHexString(digest.Finish()).substr(0, 32);
}

fs::path DigestPathOf(const fs::path& version) {
  return SyncedFolder::FolderOf(version) += ".digest";
}

absl::Status StatusAt(const fs::path& path, const std::error_code& error) {
  return error ? absl::ErrnoToStatus(error.value(), path.string()) : absl::OkStatus();
}

absl::Status SyncToDisk(const fs::path& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const int error = file < 0 || fsync(file) != 0 ? errno : 0;
  if (file >= 0) close(file);
  return absl::ErrnoToStatus(error, path.string());
}

template <typename Iterator>
absl::StatusOr<std::vector<fs::path>> PathsIn(const fs::path& folder) {
  std::vector<fs::path> paths;
  std::error_code error;
  for (Iterator entry(folder, error); !error && entry != Iterator(); entry.increment(error)) {
    paths.push_back(entry->path());
  }
  RETURN_IF_ERROR(StatusAt(folder, error));
  return paths;
}

// Empty if the folder cannot be read.
std::vector<fs::path> AllBelow(const fs::path& folder) {
  return PathsIn<fs::recursive_directory_iterator>(folder).value_or(std::vector<fs::path>());
}

bool IsRealFolder(const fs::path& path) {
  std::error_code error;
  return fs::is_directory(fs::symlink_status(path, error));
}

// Watchers such as viper's end when their file is deleted, so the files that stay are replaced.
absl::Status DeleteAllBut(const Files& files, const fs::path& version) {
  ASSIGN_OR_RETURN(const auto paths, PathsIn<fs::recursive_directory_iterator>(version));
  for (const fs::path& path : paths) {
    const std::string name = path.lexically_relative(version).string();
    const auto next = files.lower_bound(name + "/");
    if (IsRealFolder(path) && next != files.end() && next->first.starts_with(name + "/")) continue;
    std::error_code error;
    if (fs::is_regular_file(fs::symlink_status(path, error)) && files.contains(name)) continue;
    fs::remove_all(path, error);
    RETURN_IF_ERROR(StatusAt(path, error));
  }
  return absl::OkStatus();
}

absl::Status Fill(const fs::path& folder, const Files& files) {
  ASSIGN_OR_RETURN(const auto writer, FolderWriter::Open(folder));
  RETURN_IF_ERROR(DeleteAllBut(files, folder));
  for (const auto& [name, content] : files) {
    const absl::Status written = writer->Write(name, content);
    if (written.ok()) continue;
    return absl::UnknownError(absl::StrCat("cannot write ", name, ": ", written.message()));
  }
  return absl::OkStatus();
}

absl::Status FillDurably(const fs::path& folder, const Files& files) {
  RETURN_IF_ERROR(Fill(folder, files));
  ASSIGN_OR_RETURN(auto paths, PathsIn<fs::recursive_directory_iterator>(folder));
  paths.push_back(folder);
  for (const fs::path& path : paths) RETURN_IF_ERROR(SyncToDisk(path));
  return absl::OkStatus();
}

// Copies owner and mode. It ignores errors, because only root may do this for another user.
void CopyAccess(const fs::path& from, const fs::path& to) {
  struct stat access = {};
  if (lstat(from.c_str(), &access) != 0 || S_ISLNK(access.st_mode)) return;
  std::ignore = chown(to.c_str(), access.st_uid, access.st_gid);
  std::ignore = chmod(to.c_str(), access.st_mode);
}

// Replaces `twin` by a copy of `file`. A hard link is the fallback for a full disk only: renaming
// it would end a watcher of `file`, and deleting `twin` first ends a watcher of `twin`.
std::error_code Replace(const fs::path& twin, const fs::path& file) {
  const fs::path next = twin.parent_path() / ".datumctl.tmp";
  std::error_code error;
  fs::copy(file, next, fs::copy_options::copy_symlinks, error);
  if (!error) CopyAccess(file, next);
  if (!error) fs::rename(next, twin, error);
  if (!error) return error;
  fs::remove(next, error);
  fs::remove(twin, error);
  fs::create_hard_link(file, twin, error);
  return error;
}

// Gives `to` the files of `from`, with their permissions.
absl::Status Mirror(const fs::path& from, const fs::path& to) {
  ASSIGN_OR_RETURN(auto paths, PathsIn<fs::recursive_directory_iterator>(from));
  Files names;
  for (const fs::path& path : paths) {
    if (!IsRealFolder(path)) names[path.lexically_relative(from)];
  }
  RETURN_IF_ERROR(DeleteAllBut(names, to));
  paths.insert(paths.begin(), from);
  for (const fs::path& path : paths) {
    const fs::path twin = to / path.lexically_relative(from);
    std::error_code error;
    if (IsRealFolder(path)) {
      fs::create_directory(twin, path, error);
      CopyAccess(path, twin);
    } else {
      error = Replace(twin, path);
    }
    RETURN_IF_ERROR(StatusAt(twin, error));
  }
  return absl::OkStatus();
}

// inotify reports a new time of modification as a write, and some watchers wait for the close.
void Touch(const fs::path& path, time_t second) {
  const int file = open(path.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
  const std::array<timespec, 2> times = {{{0, UTIME_OMIT}, {second, 0}}};
  utimensat(AT_FDCWD, path.c_str(), times.data(), AT_SYMLINK_NOFOLLOW);
  if (file >= 0) close(file);
}

time_t SecondOf(const fs::path& path) {
  struct stat found = {};
  return lstat(path.c_str(), &found) == 0 ? found.st_mtime : 0;
}

absl::Status MakeRoomForLink(const fs::path& link, const fs::path& versions) {
  std::error_code error;
  const fs::file_status found = fs::symlink_status(link, error);
  const fs::path home = fs::read_symlink(link, error).lexically_normal().parent_path();
  if (!fs::exists(found) || home == versions.filename()) return absl::OkStatus();
  std::string cause = "it exists, and is no empty folder";
  if (fs::equivalent(link, ".", error)) {
    cause = "it is the working directory";
  } else if (fs::is_directory(found) && fs::is_empty(link, error)) {
    if (fs::exists(versions, error)) {
      fs::remove(link, error);
    } else {
      fs::rename(link, versions, error);
    }
    if (!error) return absl::OkStatus();
    cause = error.message();
  }
  return absl::FailedPreconditionError(absl::StrCat(link.string(), " cannot become a link: ", cause,
                                                    ". Give a new name, such as ",
                                                    (link / "current").string()));
}

absl::StatusOr<int> Lock(const fs::path& link, const fs::path& versions) {
  const int lock = open(versions.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (lock < 0) return absl::ErrnoToStatus(errno, versions.string());
  if (flock(lock, LOCK_EX | LOCK_NB) == 0) return lock;
  const int error = errno;
  close(lock);
  if (error != EWOULDBLOCK) return absl::ErrnoToStatus(error, "cannot lock " + versions.string());
  return absl::FailedPreconditionError("another `datumctl sync` keeps " + link.string());
}

}  // namespace

absl::StatusOr<std::unique_ptr<SyncedFolder>> SyncedFolder::Open(const std::string& path,
                                                                 bool is_private) {
  if (path.empty()) return absl::InvalidArgumentError("the name of the folder is empty");
  std::error_code error;
  Path link = fs::absolute(path, error).lexically_normal();
  RETURN_IF_ERROR(StatusAt(path, error));
  if (!link.has_filename()) link = link.parent_path();
  const Path versions = link.parent_path() / ("." + link.filename().string() + ".datum");
  RETURN_IF_ERROR(MakeRoomForLink(link, versions));
  const bool is_new = fs::create_directories(versions, error);
  if (is_private && !error) {
    const fs::perms shut_out =
        fs::perms::others_all | (is_new ? fs::perms::group_all : fs::perms());
    if ((fs::status(versions, error).permissions() & shut_out) != fs::perms::none)
      fs::permissions(versions, shut_out, fs::perm_options::remove, error);
  }
  RETURN_IF_ERROR(StatusAt(versions, error));
  ASSIGN_OR_RETURN(const int lock, Lock(link, versions));
  return std::unique_ptr<SyncedFolder>(new SyncedFolder(link, versions, lock));
}

SyncedFolder::SyncedFolder(Path link, Path versions, int lock)
    : link_(std::move(link)), versions_(std::move(versions)), lock_(lock) {}

SyncedFolder::~SyncedFolder() { close(lock_); }

fs::path SyncedFolder::Current() const { return VersionBehind(link_); }

fs::path SyncedFolder::Good() const { return VersionBehind(versions_ / kGoodLink); }

bool SyncedFolder::HasTrial() const {
  return Current().string().ends_with(kTrialEnding) && !Good().empty();
}

fs::path SyncedFolder::VersionBehind(const Path& link) const {
  std::error_code error;
  const Path name = fs::read_symlink(link, error).filename();
  return !name.empty() && fs::is_directory(link, error) ? versions_ / name : Path();
}

bool SyncedFolder::Has(const Files& files, const Path& version) {
  std::error_code has_no_note;
  const Path written = fs::read_symlink(DigestPathOf(version), has_no_note);
  if (!has_no_note && written != DigestOfFiles(files)) return false;
  const auto paths = PathsIn<fs::recursive_directory_iterator>(version);
  const auto is_file = [](const Path& path) {
    std::error_code error;
    return !fs::is_directory(path, error);
  };
  return paths.ok() && std::ranges::count_if(*paths, is_file) == std::ssize(files) &&
         std::ranges::all_of(
             files, [&](const auto& file) { return FileHas(version / file.first, file.second); });
}

absl::Status SyncedFolder::NoteWritten(const Files& files, const Path& version) const {
  std::error_code error;
  if (fs::is_symlink(DigestPathOf(version), error)) return absl::OkStatus();
  return SetLink(DigestPathOf(version), DigestOfFiles(files));
}

absl::StatusOr<std::vector<fs::path>> SyncedFolder::ResetSpares() const {
  std::error_code error;
  ASSIGN_OR_RETURN(const auto others, PathsIn<fs::directory_iterator>(versions_));
  const std::set<Path> in_use = {Current(),
                                 Good(),
                                 FolderOf(Current()),
                                 FolderOf(Good()),
                                 DigestPathOf(Current()),
                                 DigestPathOf(Good()),
                                 versions_ / kGoodLink,
                                 versions_ / kReloadMark,
                                 versions_ / kRefusedMark};
  std::vector<Path> spares;
  for (const Path& other : others) {
    if (in_use.contains(other)) continue;
    if (IsRealFolder(other)) {
      spares.push_back(other);
    } else {
      fs::remove(other, error);
      RETURN_IF_ERROR(StatusAt(other, error));
    }
  }
  for (const Path& spare : spares) {
    RETURN_IF_ERROR(Current().empty() ? DeleteAllBut({}, spare)
                                      : Mirror(FolderOf(Current()), spare));
  }
  return spares;
}

// Creates `versions_` again if somebody has deleted it. The old descriptor still has its owner and
// mode, which may guard secrets.
absl::Status SyncedFolder::ReplaceIfDeleted() const {
  struct stat old = {};
  if (fstat(lock_, &old) != 0 || old.st_nlink > 0) return absl::OkStatus();
  const bool is_made = mkdir(versions_.c_str(), 0700) == 0;
  if (!is_made && errno != EEXIST) return absl::ErrnoToStatus(errno, versions_.string());
  ASSIGN_OR_RETURN(const int lock, Lock(link_, versions_));
  dup3(lock, lock_, O_CLOEXEC);
  close(lock);
  if (is_made && (fchown(lock_, old.st_uid, old.st_gid) != 0 || fchmod(lock_, old.st_mode) != 0)) {
    return absl::ErrnoToStatus(errno, versions_.string());
  }
  return absl::OkStatus();
}

absl::StatusOr<fs::path> SyncedFolder::Prepare(const Files& files, const std::string& revision,
                                               bool is_trial) const {
  RETURN_IF_ERROR(ReplaceIfDeleted());
  const std::string unique = UniqueName();
  // A crash can leave a second spare folder. It stays, because it may have a watcher.
  ASSIGN_OR_RETURN(const auto spares, ResetSpares());
  const Path folder = spares.empty() ? versions_ / ("files." + unique) : spares.front();
  RETURN_IF_ERROR(FillDurably(folder, files));
  RETURN_IF_ERROR(NoteWritten(files, folder));
  // The name has a random part, because after a restore a revision can come again with other files.
  Path version = versions_ / absl::StrCat(revision, "-", unique, is_trial ? kTrialEnding : "");
  RETURN_IF_ERROR(SetLink(version, folder.filename()));
  return version;
}

absl::Status SyncedFolder::TryDeletes(const Files& files, const std::string& revision,
                                      absl::FunctionRef<absl::Status(const Path&)> check) const {
  const Path current = Current();
  const auto stays = [&](const Path& path) {
    return IsRealFolder(path) || files.contains(path.lexically_relative(current));
  };
  if (std::ranges::all_of(AllBelow(current), stays)) return absl::OkStatus();
  const Path folder = versions_ / absl::StrCat(revision, "-", UniqueName());
  absl::Status checked = Fill(folder, files);
  // If the disk is too full for the copy, skip this check: the deletes may be what makes room.
  checked = checked.ok() ? check(folder) : absl::OkStatus();
  std::error_code error;
  fs::remove_all(folder, error);
  return checked;
}

absl::Status SyncedFolder::Repair(const Files& files, const Path& version) {
  return Has(files, version) ? absl::OkStatus() : FillDurably(FolderOf(version), files);
}

fs::path SyncedFolder::FolderOf(const Path& version) {
  std::error_code is_folder_of_0_3;
  const Path name = fs::read_symlink(version, is_folder_of_0_3);
  return name.empty() ? version : version.parent_path() / name;
}

std::string SyncedFolder::RevisionOf(const Path& version) {
  const std::string name = version.filename();
  return name.substr(0, name.find('-'));
}

// Both links are relative, because another container may mount the volume elsewhere.
absl::Status SyncedFolder::SwitchTo(const Path& version) const {
  // Pollers and ETags compare whole seconds, so the new files need a later second than the old
  // ones. The time of `versions_` is the present, because Prepare has just written there.
  time_t second = SecondOf(versions_);
  for (const Path& path : AllBelow(Current())) second = std::max(second, SecondOf(path) + 1);
  for (const Path& path : AllBelow(version)) Touch(path, second);
  RETURN_IF_ERROR(PointAt(version));
  // Wake the watchers of all folders. They then read the new files through the link.
  for (const Path& path : AllBelow(versions_)) Touch(path, second);
  return absl::OkStatus();
}

// The leading "./" makes datumctl 0.3 refuse the link. It would delete the versions' folders.
absl::Status SyncedFolder::PointAt(const Path& version) const {
  return SetLink(link_, "." / versions_.filename() / version.filename());
}

absl::Status SyncedFolder::RenameCurrent(int64_t revision) const {
  const Path version = versions_ / absl::StrCat(revision, "-", UniqueName());
  RETURN_IF_ERROR(SetLink(version, FolderOf(Current()).filename()));
  return PointAt(version);
}

absl::Status SyncedFolder::MarkGood(const Path& version) const {
  std::error_code error;
  fs::remove(versions_ / kRefusedMark, error);
  return SetLink(versions_ / kGoodLink, version.filename());
}

absl::Status SyncedFolder::MarkRefused(const Files& files) const {
  return SetLink(versions_ / kRefusedMark, DigestOfFiles(files));
}

bool SyncedFolder::WasRefused(const Files& files) const {
  std::error_code error;
  const Path digest = fs::read_symlink(versions_ / kRefusedMark, error);
  return !error && digest == DigestOfFiles(files);
}

bool SyncedFolder::OwesReload() const {
  std::error_code error;
  return fs::is_symlink(versions_ / kReloadMark, error);
}

absl::Status SyncedFolder::SetOwesReload(bool owes) const {
  const Path mark = versions_ / kReloadMark;
  if (owes) return SetLink(mark, kGoodLink);
  std::error_code error;
  fs::remove(mark, error);
  return StatusAt(mark, error);
}

absl::Status SyncedFolder::SetLink(const Path& link, const Path& target) const {
  const Path next = versions_ / "next";
  std::error_code error;
  fs::remove(next, error);
  fs::create_directory_symlink(target, next, error);
  if (!error) fs::rename(next, link, error);
  RETURN_IF_ERROR(StatusAt(link, error));
  return SyncToDisk(link.parent_path());
}

}  // namespace client
