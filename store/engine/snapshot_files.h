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
#include <map>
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
  // That of its end, where RocksDB names the process that wrote a table. 0: not known.
  uint32_t tail_crc = 0;
};

// Records, in the checkpoint, the checksums that files had when they were written. A damaged file
// then does not match the manifest.
absl::Status RecordSnapshotFiles(base::FileSystem* files, const std::string& directory,
                                 const std::vector<SnapshotFile>& checked);

// Lists the files of a checkpoint, sorted by name. Reads those that are not recorded.
absl::StatusOr<std::vector<SnapshotFile>> ListSnapshotFiles(base::FileSystem* files,
                                                            const std::string& directory);

// Reads one file for the sender. If the file is damaged, its last bytes are never returned.
class SnapshotSource {
 public:
  static absl::StatusOr<SnapshotSource> Open(base::FileSystem* files, const std::string& directory,
                                             const SnapshotFile& file);

  // Goes on behind `received` if the file begins with those bytes.
  absl::Status Skip(const SnapshotFile& received);
  absl::StatusOr<std::string> Read(size_t bytes_max);

  uint64_t offset() const { return read_.length; }

 private:
  std::unique_ptr<base::File> file_;
  SnapshotFile whole_;
  SnapshotFile read_;
};

// A directory that receives the files of a manifest. The files must arrive in the order of the
// manifest, and the bytes of each file in order. So their checksums can be computed at once.
// The files stay for the next transfer, which trusts none of their bytes before it has read them.
class SnapshotStaging {
 public:
  // Creates `directory`, or removes the files in it that the manifest lacks.
  static absl::StatusOr<std::unique_ptr<SnapshotStaging>> Begin(base::FileSystem* files,
                                                                const std::string& directory,
                                                                std::vector<SnapshotFile> manifest);

  // Adds hard links to the tables in `state` that have the name, the length and the end of a
  // missing file. Tables never change.
  void LinkFrom(const std::string& state);

  // The files of which bytes were there before the first Write, with their number.
  const std::map<size_t, uint64_t>& begun() const { return begun_; }
  uint64_t all_bytes() const { return all_bytes_; }
  // The bytes before the next one.
  uint64_t done_bytes() const { return closed_bytes_ + present_.length; }

  // Reads what is there of the next file. If that is all, the file after it is next.
  absl::StatusOr<SnapshotFile> Resume(size_t file);

  // Writes the next bytes, or begins the next file again. Errors: InvalidArgument for other bytes.
  absl::Status Write(size_t file, uint64_t offset, std::string_view bytes);

  // Promises: all files of the manifest are complete and durable.
  absl::Status Finish();

 private:
  SnapshotStaging(base::FileSystem* files, std::string directory,
                  std::vector<SnapshotFile> manifest)
      : files_(files), directory_(std::move(directory)), manifest_(std::move(manifest)) {}

  std::string PathOf(size_t file) const { return directory_ + "/" + manifest_[file].name; }
  absl::Status KeepBegun();
  absl::Status CreateCurrent();
  absl::Status CloseCurrent();
  // Empty files get no Write.
  absl::Status CreateEmptyFiles();

  base::FileSystem* const files_;
  const std::string directory_;
  const std::vector<SnapshotFile> manifest_;
  std::map<size_t, uint64_t> begun_;
  uint64_t all_bytes_ = 0;
  uint64_t closed_bytes_ = 0;

  size_t current_ = 0;  // index in manifest_
  std::unique_ptr<base::File> file_;
  // What that file has so far.
  SnapshotFile present_;
};

}  // namespace store
