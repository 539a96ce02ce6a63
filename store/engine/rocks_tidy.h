// SPDX-License-Identifier: Apache-2.0
//
// rocks_tidy.h: finds files that should be rewritten or deleted, although RocksDB would leave them
// as they are. It compacts only when more is written, and never merges files that do not overlap.

#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "rocksdb/db.h"
#include "store/engine/engine.h"

namespace store {

// A scan needs about 0.3 ms to skip this many deleted keys.
inline constexpr size_t kManyDeletes = 1024;

// A range of keys to compact.
struct Untidy {
  std::string first;
  std::string last;
  // The size of the files that the compaction writes, at most.
  uint64_t needed_bytes = 0;
};

// Records a checksum of its keys in each file, for FamilyFiles::IsWholeFile.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewKeyChecksums();

// The sequence number of the oldest view. UINT64_MAX if there is none.
uint64_t OldestView(rocksdb::DB* db);

// Deletes the files that a compaction has replaced while a point read used them. RocksDB would keep
// them until its next flush or compaction, which a store without writes never has.
rocksdb::Status DeleteReplacedFiles(rocksdb::DB* db);

class FamilyFiles {
 public:
  // Lists the present files. `db` and `family` must outlive this.
  FamilyFiles(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family);

  // Nothing if there are no files.
  std::optional<Untidy> All() const;
  // RocksDB compacts a whole family in steps. This is about the most that one of them writes.
  uint64_t LargestCompaction() const;
  // Appends files that mostly have keys below `bound`.
  void FindDroppedKeys(std::string_view bound, std::vector<Untidy>* found) const;
  // Appends the whole family if many values are below `bound`. Reads all of it.
  absl::Status FindDroppedValues(std::string_view bound, std::vector<Untidy>* found) const;
  // Appends files of the last level with many deletes. A view needed them when the file was
  // written, and does not any more. Appends the whole family if a few deletes have removed most of
  // its bytes.
  void FindDeletes(std::vector<Untidy>* found) const;
  // Appends runs of neighbouring files that are much smaller than `file_bytes`.
  void FindSmallFiles(uint64_t file_bytes, std::vector<Untidy>* found) const;

  // True if one file below level 0 has exactly these keys, and no other file overlaps it.
  bool IsWholeFile(std::span<const std::string> keys) const;

  // See Engine::Extents.
  absl::StatusOr<std::vector<Extent>> Extents() const;

 private:
  uint64_t BytesOverlapping(std::string_view first, std::string_view last) const;

  rocksdb::DB* const db_;
  rocksdb::ColumnFamilyHandle* const family_;
  rocksdb::ColumnFamilyMetaData files_;
};

}  // namespace store
