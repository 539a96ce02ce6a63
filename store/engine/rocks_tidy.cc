// SPDX-License-Identifier: Apache-2.0

#include "store/engine/rocks_tidy.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/crc32c.h"
#include "base/status.h"
#include "rocksdb/sst_file_manager.h"
#include "rocksdb/table_properties.h"
#include "rocksdb/version.h"
#include "store/engine/rocks_status.h"

namespace store {
namespace {

using File = rocksdb::SstFileMetaData;

// A rewrite that frees fewer bytes is not worth its cost.
constexpr uint64_t kDroppedBytesMin = 256 << 10;
constexpr uint64_t kLargeRecordBytes = 512;
constexpr uint64_t kSmallFilesPerFile = 16;
constexpr size_t kRunFilesMin = 8;

constexpr char kKeysProperty[] = "datum.keys";

class KeyChecksum final : public rocksdb::TablePropertiesCollector {
 public:
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& /*value*/,
                             rocksdb::EntryType /*type*/, rocksdb::SequenceNumber /*sequence*/,
                             uint64_t /*file_size*/) override {
    checksum_ = base::Crc32c(key.ToStringView(), checksum_);
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    properties->emplace(kKeysProperty, std::to_string(checksum_));
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  const char* Name() const override { return kKeysProperty; }

 private:
  uint32_t checksum_ = 0;
};

class KeyChecksums final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return new KeyChecksum;
  }
  const char* Name() const override { return kKeysProperty; }
};

bool IsWritingFiles(rocksdb::DB* db) {
  uint64_t flushes = 0;
  uint64_t compactions = 0;
  db->GetIntProperty(rocksdb::DB::Properties::kNumRunningFlushes, &flushes);
  db->GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &compactions);
  return flushes + compactions > 0;
}

bool HasUnusedFiles(rocksdb::DB* db) {
  uint64_t used_bytes = 0;
  db->GetAggregatedIntProperty(rocksdb::DB::Properties::kTotalSstFilesSize, &used_bytes);
  const std::shared_ptr<rocksdb::SstFileManager> files = db->GetDBOptions().sst_file_manager;
  return files->GetTotalSize() > used_bytes + files->GetTotalTrashSize();
}

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewKeyChecksums() {
  return std::make_shared<KeyChecksums>();
}

uint64_t OldestView(rocksdb::DB* db) {
  uint64_t sequence = 0;
  db->GetIntProperty(rocksdb::DB::Properties::kOldestSnapshotSequence, &sequence);
  return sequence == 0 ? UINT64_MAX : sequence;
}

rocksdb::Status DeleteReplacedFiles(rocksdb::DB* db) {
  // RocksDB lists the directory under its mutex, so ask only if nothing else deletes the files.
  if (IsWritingFiles(db) || !HasUnusedFiles(db)) return rocksdb::Status::OK();
  // RocksDB counts these calls, so a checkpoint in progress keeps its files.
  if (rocksdb::Status status = db->DisableFileDeletions(); !status.ok()) return status;
#if ROCKSDB_MAJOR >= 9
  return db->EnableFileDeletions();
#else
  return db->EnableFileDeletions(/*force=*/false);
#endif
}

FamilyFiles::FamilyFiles(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family)
    : db_(db), family_(family) {
  db->GetColumnFamilyMetaData(family, &files_);
}

uint64_t FamilyFiles::BytesOverlapping(std::string_view first, std::string_view last) const {
  uint64_t bytes = 0;
  for (const rocksdb::LevelMetaData& level : files_.levels) {
    for (const File& file : level.files) {
      if (file.largestkey >= first && file.smallestkey <= last) bytes += file.size;
    }
  }
  return bytes;
}

std::optional<Untidy> FamilyFiles::All() const {
  std::optional<Untidy> all;
  for (const rocksdb::LevelMetaData& level : files_.levels) {
    for (const File& file : level.files) {
      if (!all.has_value()) all = Untidy{file.smallestkey, file.largestkey, files_.size};
      all->first = std::min(all->first, file.smallestkey);
      all->last = std::max(all->last, file.largestkey);
    }
  }
  return all;
}

uint64_t FamilyFiles::LargestCompaction() const {
  uint64_t base_level = 0;
  db_->GetIntProperty(family_, rocksdb::DB::Properties::kBaseLevel, &base_level);
  // The first step takes all of level 0 and of the next level.
  uint64_t first_step = 0;
  uint64_t largest_file = 0;
  for (const rocksdb::LevelMetaData& level : files_.levels) {
    if (static_cast<uint64_t>(level.level) <= base_level) first_step += level.size;
    for (const File& file : level.files) largest_file = std::max<uint64_t>(largest_file, file.size);
  }
  const uint64_t later_step = db_->GetOptions(family_).max_compaction_bytes + largest_file;
  return std::min(files_.size, std::max(first_step, later_step));
}

void FamilyFiles::FindDroppedKeys(std::string_view bound, std::vector<Untidy>* found) const {
  for (const rocksdb::LevelMetaData& level : files_.levels) {
    for (const File& file : level.files) {
      if (file.being_compacted || file.smallestkey >= bound) continue;
      uint64_t dropped = file.size;
      if (file.largestkey >= bound) {
        const rocksdb::Range below(file.smallestkey, bound);
        if (!db_->GetApproximateSizes(family_, &below, 1, &dropped).ok()) continue;
        if (dropped < kDroppedBytesMin || dropped < file.size / 3 * 2) continue;
      }
      found->push_back(
          {file.smallestkey, file.largestkey, file.size - std::min<uint64_t>(dropped, file.size)});
    }
  }
}

absl::Status FamilyFiles::FindDroppedValues(std::string_view bound,
                                            std::vector<Untidy>* found) const {
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  options.ignore_range_deletions = true;
  const std::unique_ptr<rocksdb::Iterator> records(db_->NewIterator(options, family_));
  Untidy range{.needed_bytes = files_.size};
  size_t all = 0;
  size_t dropped = 0;
  for (records->SeekToFirst(); records->Valid(); records->Next(), ++all) {
    if (records->value().ToStringView() >= bound) continue;
    range.last = records->key().ToStringView();
    if (dropped++ == 0) range.first = range.last;
  }
  if (dropped >= kManyDeletes && dropped >= all / 4) found->push_back(std::move(range));
  return StatusOf(records->status());
}

void FamilyFiles::FindDeletes(std::vector<Untidy>* found) const {
  const uint64_t oldest_view = OldestView(db_);
  uint64_t deletes = 0;
  uint64_t records = 0;
  for (const rocksdb::LevelMetaData& level : files_.levels) {
    for (const File& file : level.files) {
      records += file.num_entries - file.num_deletions;
      if (file.being_compacted || oldest_view < file.largest_seqno) continue;
      deletes += file.num_deletions;
      if (&level == &files_.levels.back() && file.num_deletions >= kManyDeletes &&
          file.num_deletions >= file.num_entries / 16) {
        found->push_back({file.smallestkey, file.largestkey,
                          BytesOverlapping(file.smallestkey, file.largestkey)});
      }
    }
  }
  if (deletes > records / 2 && files_.size >= kDroppedBytesMin + records * kLargeRecordBytes) {
    Untidy all = *All();
    all.needed_bytes =
        files_.size / std::max<uint64_t>(records, 1) * (records - std::min(records, deletes));
    found->push_back(std::move(all));
  }
}

void FamilyFiles::FindSmallFiles(uint64_t file_bytes, std::vector<Untidy>* found) const {
  const auto is_small = [&](const File& file) {
    return !file.being_compacted && file.size < file_bytes / kSmallFilesPerFile;
  };
  // RocksDB limits the number of files in level 0.
  for (size_t level = 1; level < files_.levels.size(); ++level) {
    const std::vector<File>& files = files_.levels[level].files;
    for (auto first = files.begin(); first != files.end();) {
      auto end = first;
      uint64_t bytes = 0;
      for (; end != files.end() && is_small(*end) && bytes < file_bytes; ++end) bytes += end->size;
      if (static_cast<size_t>(end - first) >= kRunFilesMin) {
        const std::string& last = std::prev(end)->largestkey;
        found->push_back({first->smallestkey, last, BytesOverlapping(first->smallestkey, last)});
      }
      first = std::max(end, std::next(first));
    }
  }
}

bool FamilyFiles::IsWholeFile(std::span<const std::string> keys) const {
  const File* only = nullptr;
  for (const rocksdb::LevelMetaData& level : files_.levels) {
    for (const File& file : level.files) {
      if (file.largestkey < keys.front() || file.smallestkey > keys.back()) continue;
      if (only != nullptr || level.level == 0 || file.num_entries != keys.size()) return false;
      only = &file;
    }
  }
  if (only == nullptr || only->smallestkey != keys.front() || only->largestkey != keys.back())
    return false;
  const rocksdb::Range range(keys.front(), keys.back());
  rocksdb::TablePropertiesCollection tables;
  if (!db_->GetPropertiesOfTablesInRange(family_, &range, 1, &tables).ok()) return false;
  const auto table = tables.find(only->db_path + only->name);
  if (table == tables.end()) return false;
  uint32_t checksum = 0;
  for (const std::string& key : keys) checksum = base::Crc32c(key, checksum);
  const auto recorded = table->second->user_collected_properties.find(kKeysProperty);
  return recorded != table->second->user_collected_properties.end() &&
         recorded->second == std::to_string(checksum);
}

absl::StatusOr<std::vector<Extent>> FamilyFiles::Extents() const {
  rocksdb::TablePropertiesCollection properties;
  RETURN_IF_ERROR(StatusOf(db_->GetPropertiesOfAllTables(family_, &properties)));
  std::vector<Extent> files;
  for (const rocksdb::LevelMetaData& level : files_.levels) {
    for (const File& file : level.files) {
      // A compaction may have replaced the file since it was listed.
      const auto known = properties.find(file.db_path + file.name);
      files.push_back({file.smallestkey, file.largestkey,
                       known == properties.end() ? file.size : known->second->raw_value_size});
    }
  }
  std::ranges::sort(files, {}, &Extent::first);
  std::vector<Extent> extents;
  for (Extent& file : files) {
    if (extents.empty() || extents.back().last < file.first) {
      extents.push_back(std::move(file));
      continue;
    }
    extents.back().last = std::max(extents.back().last, file.last);
    extents.back().value_bytes += file.value_bytes;
  }
  return extents;
}

}  // namespace store
