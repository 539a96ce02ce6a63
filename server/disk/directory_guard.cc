// SPDX-License-Identifier: Apache-2.0

#include "server/disk/directory_guard.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <thread>

#include "base/end_process.h"
#include "base/log_values.h"
#include "glog/logging.h"

namespace server {

DirectoryGuard::DirectoryGuard(const DataDir& directory)
    : path_(directory.log()), descriptor_(open(path_.c_str(), O_PATH | O_CLOEXEC)) {}

DirectoryGuard::~DirectoryGuard() {
  if (descriptor_ >= 0) close(descriptor_);
}

bool DirectoryGuard::IsThere() const {
  struct stat own = {};
  struct stat found = {};
  // Other errors are left to the next write.
  if (fstat(descriptor_, &own) != 0) return true;
  const bool is_missing = stat(path_.c_str(), &found) != 0;
  if (is_missing ? errno != ENOENT : own.st_dev == found.st_dev && own.st_ino == found.st_ino)
    return true;
  if (is_missing && own.st_nlink == 0) return false;
  base::EndProcess(
      path_ +
      " was moved or replaced while this member ran. The former directory has its last writes");
}

void DirectoryGuard::Await() const {
  while (!IsThere()) {
    if (!waits_) base::EndProcess(path_ + " was deleted while this member ran");
    LOG_EVERY_N(ERROR, 100) << "data directory deleted path=" << base::Quoted(path_)
                            << " help=\"try to save a snapshot before you stop this member\"";
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

void DirectoryGuard::StopWaiting() {
  waits_ = false;
  Await();
}

}  // namespace server
