// SPDX-License-Identifier: Apache-2.0

#include "server/disk/directory_guard.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "base/end_process.h"

namespace server {

DirectoryGuard::DirectoryGuard(const Storage* storage)
    : storage_(*storage),
      path_(storage->directory->log()),
      descriptor_(open(path_.c_str(), O_PATH | O_CLOEXEC)) {}

DirectoryGuard::~DirectoryGuard() {
  if (descriptor_ >= 0) close(descriptor_);
}

void DirectoryGuard::EndIfMoved() const {
  struct stat own = {};
  struct stat found = {};
  // Other errors are left to the next write.
  if (fstat(descriptor_, &own) != 0) return;
  const bool is_missing = stat(path_.c_str(), &found) != 0;
  if (is_missing ? errno != ENOENT : own.st_dev == found.st_dev && own.st_ino == found.st_ino)
    return;
  // The directory was deleted, not moved. LogIsDeleted handles that.
  if (is_missing && own.st_nlink == 0) return;
  base::EndProcess(
      path_ +
      " was moved or replaced while this member ran. The former directory has its last writes");
}

bool DirectoryGuard::LogIsDeleted() const {
  EndIfMoved();
  const std::string path = storage_.log->last_path();
  // The log itself deletes a file after it has begun the next one.
  return !path.empty() && access(path.c_str(), F_OK) != 0 && errno == ENOENT &&
         path == storage_.log->last_path();
}

}  // namespace server
