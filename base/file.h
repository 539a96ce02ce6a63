// SPDX-License-Identifier: Apache-2.0
//
// file.h: file operations for durable data: write at an offset, sync, read.
//
// Implementations: PosixFileSystem, and SimulatedFileSystem (simulated_file.h), which can lose
// unsynced data. All names are paths. Threads: any thread may read a File while one thread writes
// it.

#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace base {

class File {
 public:
  virtual ~File() = default;

  // Writes all of `bytes` at `offset`. The file grows if necessary.
  virtual absl::Status WriteAt(uint64_t offset, std::string_view bytes) = 0;
  // Like WriteAt, for many bytes that nobody reads soon. It avoids the page cache if it can.
  virtual absl::Status WritePastCache(uint64_t offset, std::string_view bytes) {
    return WriteAt(offset, bytes);
  }

  // Promises: all data written before, and the file's size, are on disk when it returns OK
  // (fdatasync). Do not retry after an error: the kernel has marked the pages as clean, so the next
  // sync may succeed although the data is lost.
  virtual absl::Status Sync() = 0;

  // Begins to write these bytes to the disk, and promises nothing. One large write in a later Sync
  // would delay the syncs of other files.
  virtual void StartSync(uint64_t offset, uint64_t bytes) {}

  // Tries to set disk space aside, so that the file can grow to `bytes` even if the disk fills up.
  // Takes at most half of the free space. The file's size does not change.
  virtual void Reserve(uint64_t bytes) {}

  // Returns `length` bytes from `offset`, or fewer at the end of the file.
  virtual absl::StatusOr<std::string> ReadAt(uint64_t offset, size_t length) const = 0;

  virtual absl::StatusOr<uint64_t> Size() const = 0;
};

class FileSystem {
 public:
  virtual ~FileSystem() = default;

  // Opens a file for reading and writing. If `create` is true, creates it if it does not exist; a
  // new file is durable only after SyncDirectory.
  virtual absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, bool create) = 0;
  virtual absl::Status Rename(const std::string& from, const std::string& to) = 0;
  virtual absl::Status Remove(const std::string& path) = 0;

  // The names in a directory, sorted, without "." and "..".
  virtual absl::StatusOr<std::vector<std::string>> List(const std::string& directory) = 0;
  // OK also if the directory already exists.
  virtual absl::Status MakeDirectory(const std::string& path) = 0;
  // Makes creations, renames and removals in `directory` durable.
  virtual absl::Status SyncDirectory(const std::string& directory) = 0;
};

// The real file system. Threads: any.
class PosixFileSystem final : public FileSystem {
 public:
  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, bool create) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override;
  absl::Status MakeDirectory(const std::string& path) override;
  absl::Status SyncDirectory(const std::string& directory) override;
};

// Replaces the file `path` by one with these bytes. After a crash the file has either the old or
// the new contents. The new contents are durable when this function returns OK. Returns the open
// file.
absl::StatusOr<std::unique_ptr<File>> ReplaceFile(FileSystem* files, const std::string& path,
                                                  std::string_view bytes);

}  // namespace base
