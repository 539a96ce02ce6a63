// SPDX-License-Identifier: Apache-2.0
//
// directory_guard.h: notices that somebody has moved, deleted or replaced the data directory of a
// running member. Open files still take writes then, but the next start would not find them.
//
// Threads: any.
// Errors:  each function ends the process if the directory was moved or replaced.

#pragma once

#include <atomic>
#include <string>

#include "server/disk/data_dir.h"

namespace server {

class DirectoryGuard {
 public:
  explicit DirectoryGuard(const DataDir& directory);
  ~DirectoryGuard();
  DirectoryGuard(const DirectoryGuard&) = delete;
  DirectoryGuard& operator=(const DirectoryGuard&) = delete;

  bool IsThere() const;
  // Does not return if the directory was deleted. The process goes on, because it may have the last
  // copy, which `snapshot save` can read until the state needs a new file.
  void Await() const;
  // From now on, a deleted directory ends the process too.
  void StopWaiting();

 private:
  const std::string path_;
  // Keeps the number of the inode from being used again.
  const int descriptor_;
  std::atomic<bool> waits_ = true;
};

}  // namespace server
