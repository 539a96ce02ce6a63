// SPDX-License-Identifier: Apache-2.0
//
// snapshot_files.h: a snapshot as a set of files: lists them for the sender, and checks and stores
// them at the receiver.
//
// Threads: one.
// Errors:  DataLoss for bytes that do not match the manifest; InvalidArgument for an invalid
//          manifest or piece; those of the disk.

#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/file.h"

namespace store {

struct SnapshotFile {
  std::string name;
  uint64_t length = 0;
  uint32_t crc = 0;  // CRC-32C of the whole file
};

// Records, in the checkpoint, the checksums of files that were found to be whole. A file that is
// damaged later then does not match the manifest, and the receiver refuses it.
absl::Status RecordSnapshotFiles(base::FileSystem* files, const std::string& directory,
                                 const std::vector<SnapshotFile>& checked);

// Lists the files of a checkpoint, sorted by name. Reads those that are not recorded.
absl::StatusOr<std::vector<SnapshotFile>> ListSnapshotFiles(base::FileSystem* files,
                                                            const std::string& directory);

// A directory that receives the files of a manifest. The files must arrive in the order of the
// manifest, and the bytes of each file in order. So their checksums can be computed at once.
class SnapshotStaging {
 public:
  // Creates `directory`, or empties it.
  static absl::StatusOr<std::unique_ptr<SnapshotStaging>> Begin(base::FileSystem* files,
                                                                const std::string& directory,
                                                                std::vector<SnapshotFile> manifest);
  // Deletes the directory unless Release was called.
  ~SnapshotStaging();
  SnapshotStaging(const SnapshotStaging&) = delete;
  SnapshotStaging& operator=(const SnapshotStaging&) = delete;

  // Writes the next bytes. Errors: InvalidArgument if they are not the next ones.
  absl::Status Write(size_t file, uint64_t offset, std::string_view bytes);

  // Promises: all files of the manifest are complete and durable.
  absl::Status Finish();

  // The destructor will not delete the directory.
  void Release() { released_ = true; }

 private:
  SnapshotStaging(base::FileSystem* files, std::string directory,
                  std::vector<SnapshotFile> manifest)
      : files_(files), directory_(std::move(directory)), manifest_(std::move(manifest)) {}

  // Opens the next file that is not empty. Creates the empty files before it.
  absl::Status OpenNext();
  absl::Status CloseCurrent();

  base::FileSystem* const files_;
  const std::string directory_;
  const std::vector<SnapshotFile> manifest_;
  bool released_ = false;

  size_t current_ = 0;  // index in manifest_
  std::unique_ptr<base::File> file_;
  uint64_t written_ = 0;
  uint32_t crc_ = 0;
};

}  // namespace store
