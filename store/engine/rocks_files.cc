// SPDX-License-Identifier: Apache-2.0

#include "store/engine/rocks_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <set>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/file.h"
#include "base/status.h"
#include "rocksdb/sst_file_reader.h"
#include "store/engine/rocks_checksum.h"
#include "store/engine/rocks_status.h"
#include "store/engine/snapshot_files.h"

namespace store {
namespace {

using TableFile = rocksdb::LiveFileMetaData;

// O_DIRECT needs buffers, offsets and lengths that are multiples of this.
constexpr uint64_t kSectorBytes = 4096;
constexpr uint64_t kReadBytes = 1 << 20;

enum class From { kPageCache, kDisk };

std::string PathOf(const TableFile& file) { return file.db_path + file.name; }

std::vector<TableFile> LiveFiles(rocksdb::DB* db) {
  std::vector<TableFile> files;
  db->GetLiveFilesMetaData(&files);
  return files;
}

absl::Status ErrorAt(const std::string& path, int error) {
  const std::string text = absl::StrCat("cannot read ", path, ": ", strerror(error));
  const bool is_damage = error == ENOENT || error == EIO || error == EBADMSG || error == EUCLEAN;
  return is_damage ? absl::DataLossError(text) : absl::InternalError(text);
}

absl::Status TooShort(const TableFile& file, uint64_t bytes) {
  return absl::DataLossError(
      absl::StrCat(PathOf(file), " has ", bytes, " of its ", file.size, " bytes"));
}

uint64_t WholeSectors(uint64_t bytes) {
  return (bytes + kSectorBytes - 1) / kSectorBytes * kSectorBytes;
}

// Adds the bytes from `offset` up to `end` to `checksum`. Requires: `offset` begins a sector.
absl::Status AddBytes(const TableFile& file, From from, uint64_t offset, uint64_t end,
                      uint32_t* checksum) {
  const std::string path = PathOf(file);
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return ErrorAt(path, errno);
  const absl::Cleanup closer = [descriptor] { close(descriptor); };
  // The page cache would hide damage on the disk, and lose pages that clients need. Not every file
  // system has O_DIRECT.
  bool direct = from == From::kDisk && fcntl(descriptor, F_SETFL, O_DIRECT) == 0;
  const uint64_t buffer_bytes = std::min(kReadBytes, WholeSectors(end - offset + 1));
  const std::unique_ptr<char, decltype(&std::free)> buffer(
      static_cast<char*>(std::aligned_alloc(kSectorBytes, buffer_bytes)), &std::free);
  while (offset < end) {
    const ssize_t got =
        pread(descriptor, buffer.get(), std::min(buffer_bytes, WholeSectors(end - offset)),
              static_cast<off_t>(offset));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0 && errno == EINVAL && direct) {
      direct = false;
      if (fcntl(descriptor, F_SETFL, 0) == 0) continue;
    }
    if (got < 0) return ErrorAt(path, errno);
    if (got == 0) return TooShort(file, offset);
    const uint64_t bytes = std::min(static_cast<uint64_t>(got), end - offset);
    *checksum = base::Crc32c({buffer.get(), bytes}, *checksum);
    offset += bytes;
  }
  return absl::OkStatus();
}

// `checksum` is that of the bytes that were read from the file.
absl::Status Compare(const TableFile& file, uint32_t checksum) {
  if (file.file_checksum_func_name == kFileChecksumName) {
    if (file.file_checksum == EncodeFileChecksum(checksum)) return absl::OkStatus();
    return absl::DataLossError(absl::StrCat("the checksum of ", PathOf(file), " is wrong"));
  }
  rocksdb::SstFileReader reader{rocksdb::Options()};
  RETURN_IF_ERROR(StatusOf(reader.Open(PathOf(file))));
  return StatusOf(reader.VerifyChecksum());
}

absl::StatusOr<std::vector<TableFile>> FilesOfCheckpoint(const std::string& directory) {
  rocksdb::DBOptions options;
  options.max_file_opening_threads = 1;
  std::vector<std::string> names;
  RETURN_IF_ERROR(StatusOf(rocksdb::DB::ListColumnFamilies(options, directory, &names)));
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  families.reserve(names.size());
  for (const std::string& name : names) families.emplace_back(name, rocksdb::ColumnFamilyOptions());
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* opened = nullptr;
  RETURN_IF_ERROR(
      StatusOf(rocksdb::DB::OpenForReadOnly(options, directory, families, &handles, &opened)));
  const std::unique_ptr<rocksdb::DB> db(opened);
  for (rocksdb::ColumnFamilyHandle* handle : handles) db->DestroyColumnFamilyHandle(handle);
  return LiveFiles(db.get());
}

}  // namespace

bool IsFlushing(rocksdb::DB* db, uint64_t sequence) {
  uint64_t buffers = 0;
  db->GetAggregatedIntProperty(rocksdb::DB::Properties::kNumImmutableMemTable, &buffers);
  // Flushes are atomic and end in order. So a file with a later write shows that this one is done.
  const auto has_it = [&](const TableFile& file) { return file.largest_seqno >= sequence; };
  return buffers > 0 && std::ranges::none_of(LiveFiles(db), has_it);
}

absl::Status CheckFileSizes(rocksdb::DB* db) {
  for (const TableFile& file : LiveFiles(db)) {
    struct stat found = {};
    // A missing file was probably deleted by a compaction after it was listed. If not, a read will
    // find that.
    if (stat(PathOf(file).c_str(), &found) != 0) continue;
    const auto bytes = static_cast<uint64_t>(found.st_size);
    if (bytes < file.size) return TooShort(file, bytes);
  }
  return absl::OkStatus();
}

absl::Status CheckCheckpoint(const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<TableFile> files, FilesOfCheckpoint(directory));
  std::vector<SnapshotFile> checked;
  std::set<std::string> listed;
  for (const TableFile& file : files) {
    uint32_t checksum = 0;
    if (file.file_checksum_func_name == kFileChecksumName) {
      for (const char byte : file.file_checksum)
        checksum = checksum << 8 | static_cast<uint8_t>(byte);
    } else {
      RETURN_IF_ERROR(AddBytes(file, From::kPageCache, 0, file.size, &checksum));
      RETURN_IF_ERROR(Compare(file, checksum));
    }
    checked.push_back({file.relative_filename, file.size, checksum});
    listed.insert(file.relative_filename);
  }
  // RocksDB takes a record with a damaged length for an unfinished write, and ignores the rest of
  // the MANIFEST.
  base::PosixFileSystem file_system;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, file_system.List(directory));
  for (const std::string& name : names) {
    if (!name.ends_with(".sst") || listed.contains(name)) continue;
    return absl::DataLossError(absl::StrCat("the MANIFEST in ", directory, " lacks ", name));
  }
  return RecordSnapshotFiles(&file_system, directory, checked);
}

absl::StatusOr<Scrubbed> FileScrub::Step(rocksdb::DB* db, uint64_t bytes_max) {
  if (files_.empty()) files_ = LiveFiles(db);
  Scrubbed done;
  while (!files_.empty() && done.bytes < bytes_max) {
    const TableFile& file = files_.back();
    const uint64_t end =
        std::min(file.size, offset_ + WholeSectors(std::min(bytes_max - done.bytes, file.size)));
    absl::Status status = AddBytes(file, From::kDisk, offset_, end, &checksum_);
    if (status.ok()) {
      done.bytes += end - offset_;
      offset_ = end;
      if (end < file.size) break;
      status = Compare(file, checksum_);
    }
    const std::string name = file.name;
    files_.pop_back();
    offset_ = 0;
    checksum_ = 0;
    if (status.ok()) continue;
    // A compaction may have replaced the file since the pass began.
    const auto is_same = [&](const TableFile& live) { return live.name == name; };
    if (std::ranges::none_of(LiveFiles(db), is_same)) continue;
    // Without this file, the pass cannot become complete.
    files_.clear();
    return status;
  }
  done.ends_pass = files_.empty();
  return done;
}

}  // namespace store
