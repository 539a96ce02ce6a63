// SPDX-License-Identifier: Apache-2.0

#include "server/disk/data_dir.h"
#include "base/log_values.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/disk/directory_format.h"

namespace server {
namespace {

constexpr char kStatePrefix[] = "state-";

absl::Status Refused(const std::string& path, int reason) {
  const std::string text = absl::StrCat("data directory ", path, ": ", strerror(reason));
  switch (reason) {
    case EACCES:
    case EPERM:
    case EROFS:
      return absl::PermissionDeniedError(text);
    case ENOTDIR:
    case ENOENT:
      return absl::FailedPreconditionError(text);
    case EINVAL:
      return absl::UnimplementedError(text);
    default:
      return absl::InternalError(text);
  }
}

// Unlike access(2), this counts the capabilities of the process, as all other calls do.
bool Allows(const std::string& path, int mode) {
  return faccessat(AT_FDCWD, path.c_str(), mode, AT_EACCESS) == 0;
}

absl::Status MakeDirectory(const std::string& path) {
  // Only the owner has access, because the directory contains the data of clients.
  if (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) return Refused(path, errno);
  struct stat facts = {};
  if (stat(path.c_str(), &facts) != 0) return Refused(path, errno);
  if (!S_ISDIR(facts.st_mode)) return Refused(path, ENOTDIR);
  if (!Allows(path, R_OK | W_OK | X_OK)) return Refused(path, errno);
  // An existing directory may be open to all users of the machine. Its group stays, because volumes
  // of Kubernetes depend on it.
  const mode_t others = S_IRWXO;
  if ((facts.st_mode & others) != 0 && chmod(path.c_str(), facts.st_mode & ~others & 07777) != 0) {
    LOG(WARNING) << "data directory open to all users path=" << base::Quoted(path)
                 << " error=" << base::Quoted(strerror(errno));
  }
  return absl::OkStatus();
}

absl::Status SyncDirectory(const std::string& path, int (*sync)(int) = fsync) {
  const int fd = open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return Refused(path, errno);
  const int failure = sync(fd) == 0 ? 0 : errno;
  close(fd);
  return failure == 0 ? absl::OkStatus() : Refused(path, failure);
}

// Makes the name of a directory durable. The server may have no right to read the parent, and a
// read-only file system may have no fsync. The file system of the directory itself is synced then.
absl::Status SyncName(const std::string& path) {
  absl::Status synced = SyncDirectory(path + "/..");
  if (!absl::IsPermissionDenied(synced) && !absl::IsUnimplemented(synced)) return synced;
  return SyncDirectory(path, syncfs);
}

// Creates the missing parents of a path. MakeDirectory reports why one could not be created.
absl::Status MakeParents(const std::string& path) {
  for (size_t end = path.find('/', 1); end != std::string::npos; end = path.find('/', end + 1)) {
    const std::string parent = path.substr(0, end);
    if (mkdir(parent.c_str(), 0700) == 0) RETURN_IF_ERROR(SyncName(parent));
  }
  return absl::OkStatus();
}

// An existing member needs little space to start and to report its condition. With less, a member
// would serve for a moment and then end in the middle of a write.
constexpr uint64_t kFreeBytesToStart = 8 << 20;

absl::Status CheckFreeSpace(const std::string& path) {
  struct statvfs facts = {};
  if (statvfs(path.c_str(), &facts) != 0) return Refused(path, errno);
  const bool is_new = !Exists(path + "/log");
  const uint64_t wanted = is_new ? kFreeBytesForANewMember : kFreeBytesToStart;
  const uint64_t free_bytes = uint64_t{facts.f_bavail} * facts.f_frsize;
  if (free_bytes >= wanted) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "data directory ", path, ": the disk has ", free_bytes >> 20, " MiB left; a member needs ",
      wanted >> 20, " MiB to start here. No data is lost: free some disk space and start again"));
}

}  // namespace

bool Exists(const std::string& path) { return Allows(path, F_OK); }

absl::Status DataDir::Make(const std::string& path) {
  RETURN_IF_ERROR(MakeParents(path));
  return MakeDirectory(path);
}

absl::StatusOr<std::unique_ptr<DataDir>> DataDir::Open(const std::string& path) {
  RETURN_IF_ERROR(Make(path));
  RETURN_IF_ERROR(CheckFreeSpace(path));
  // Makes the new directory durable. Otherwise the member could lose it in a crash, with its
  // promises.
  RETURN_IF_ERROR(SyncName(path));
  const int fd = open(LockPathIn(path).c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return Refused(path, errno);
  if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
    const int reason = errno;
    close(fd);
    if (reason != EWOULDBLOCK) return Refused(path, reason);
    return absl::UnavailableError(
        absl::StrCat("data directory ", path, " is in use by a running member"));
  }
  std::unique_ptr<DataDir> directory(new DataDir(path, fd));
  RETURN_IF_ERROR(directory->RaiseFormat(StatedFormat(path)));
  return directory;
}

bool DataDir::IsInUse(const std::string& path) {
  const int fd = open(LockPathIn(path).c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return false;
  const bool is_locked = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  close(fd);
  return is_locked;
}

absl::Status DataDir::RaiseFormat(base::Format format) {
  RETURN_IF_ERROR(base::CheckFormatKnown("data directory " + path_, format));
  std::lock_guard lock(format_mutex_);
  if (format <= format_) return absl::OkStatus();
  RETURN_IF_ERROR(StateFormat(path_, format));
  format_ = format;
  return absl::OkStatus();
}

std::string DataDir::NewUuid() {
  std::string uuid;
  base::Random random(base::EntropySeed());
  for (int i = 0; i < 16; ++i) uuid.push_back(static_cast<char>(random.Below(256)));
  return uuid;
}

DataDir::~DataDir() { close(lock_fd_); }

std::string DataDir::state(uint64_t number) const {
  return absl::StrCat(path_, "/", kStatePrefix, number);
}

void DataDir::RemoveAll(const std::string& directory) {
  std::error_code error;
  std::filesystem::remove_all(directory, error);
  LOG_IF(WARNING, static_cast<bool>(error))
      << "directory not removed path=" << directory << " error=" << base::Quoted(error.message());
}

std::vector<uint64_t> DataDir::StateNumbers() const {
  std::vector<uint64_t> numbers;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(path_, error)) {
    const std::string name = entry.path().filename().string();
    uint64_t number = 0;
    if (name.rfind(kStatePrefix, 0) != 0) continue;
    if (absl::SimpleAtoi(name.substr(strlen(kStatePrefix)), &number)) numbers.push_back(number);
  }
  std::sort(numbers.begin(), numbers.end());
  return numbers;
}

std::string DataDir::NextSetAside() const {
  for (int number = 1;; ++number) {
    const std::string path = absl::StrCat(path_, "/set-aside-", number);
    if (!Exists(path)) return path;
  }
}

absl::Status DataDir::SetAside(const std::vector<std::string>& names,
                               const std::string& aside) const {
  RETURN_IF_ERROR(MakeDirectory(aside));
  for (const std::string& name : names) {
    const std::string from = path_ + "/" + name;
    if (!Exists(from)) continue;
    const std::string to = aside + "/" + name;
    if (rename(from.c_str(), to.c_str()) != 0) return Refused(from, errno);
    LOG(WARNING) << "set aside path=" << from << " to=" << to;
  }
  RETURN_IF_ERROR(SyncDirectory(aside));
  return SyncDirectory(path_);
}

void DataDir::RemoveOtherStates(uint64_t number) const {
  for (const uint64_t other : StateNumbers()) {
    if (other == number) continue;
    LOG(INFO) << "unused state removed path=" << state(other);
    RemoveAll(state(other));
  }
}

}  // namespace server
