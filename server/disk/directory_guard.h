// SPDX-License-Identifier: Apache-2.0
//
// directory_guard.h: notices that somebody has moved, deleted or replaced the data directory of a
// running member. Open files still take writes then, but the next start would not find them.
//
// Threads: any.
// Errors:  each function ends the process if the directory was moved or replaced.

#pragma once

#include <string>

#include "server/disk/storage.h"

namespace server {

class DirectoryGuard {
 public:
  // `storage` must outlive this object.
  explicit DirectoryGuard(const Storage* storage);
  ~DirectoryGuard();
  DirectoryGuard(const DirectoryGuard&) = delete;
  DirectoryGuard& operator=(const DirectoryGuard&) = delete;

  void EndIfMoved() const;
  // True if the log's last segment was deleted. The process goes on then, because it may have the
  // last copy of the data.
  bool LogIsDeleted() const;

 private:
  const Storage& storage_;
  const std::string path_;
  // Keeps the number of the inode from being used again.
  const int descriptor_;
};

}  // namespace server
