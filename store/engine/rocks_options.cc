// SPDX-License-Identifier: Apache-2.0

#include "store/engine/rocks_options.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "rocksdb/env.h"
#include "rocksdb/filter_policy.h"
#include "rocksdb/slice_transform.h"
#include "rocksdb/sst_file_manager.h"
#include "rocksdb/table.h"
#include "rocksdb/utilities/table_properties_collectors.h"
#include "rocksdb/version.h"
#include "rocksdb/write_buffer_manager.h"
#include "store/engine/rocks_checksum.h"
#include "store/engine/rocks_format.h"
#include "store/engine/rocks_tidy.h"

// When a view is released, RocksDB rewrites each file of the last level, only to set its sequence
// numbers to zero. 8.6 has a delay for that. Before, only allow_ingest_behind prevents it. That
// option is no choice for later versions, where it also ends periodic compactions of the level.
#define DATUM_ROCKSDB_DELAYS_LAST_LEVEL (ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 806)

namespace store {
namespace {

// An older file is compacted after the next flush. This removes its dropped and deleted records.
constexpr uint64_t kCompactionPeriodSeconds = uint64_t{6} * 3600;
// A read of one value loads little else.
constexpr size_t kValueBlockBytes = 4 << 10;
constexpr uint64_t kRetainedFileBytes = 8 << 20;
constexpr int kManyFiles = 1000;

// New keys are higher than all before, so files do not overlap.
bool Ascends(Family family) { return family == Family::kRevision || family == Family::kValue; }

rocksdb::BlockBasedTableOptions TableOptions(Family family, const RocksOptions& options,
                                             const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::BlockBasedTableOptions table = PortableTableOptions();
  table.block_cache = cache;
  table.block_size = options.block_bytes;
  if (family == Family::kValue) table.block_size = std::min(options.block_bytes, kValueBlockBytes);
  // The other families are read only for keys that exist, so a filter would not help.
  if (!Ascends(family) && family != Family::kKept && family != Family::kReplaced) {
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  }
  // Keep index and filter blocks within the cache limit. Otherwise memory use would grow with the
  // number of keys.
  table.cache_index_and_filter_blocks = true;
  // The filter of a whole file can be larger than a shard of the cache. Each lookup would then read
  // it from the disk again.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  return table;
}

}  // namespace

rocksdb::ColumnFamilyOptions FamilyOptions(Family family, const RocksOptions& options,
                                           const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::ColumnFamilyOptions result = PortableFamilyOptions();
  result.table_factory.reset(
      rocksdb::NewBlockBasedTableFactory(TableOptions(family, options, cache)));
  result.write_buffer_size =
      std::min(options.family_write_buffer_bytes, options.write_buffers_bytes / 2);
  result.max_write_buffer_number = 4;
  result.target_file_size_base = options.file_bytes;
  result.level_compaction_dynamic_level_bytes = true;
#if DATUM_ROCKSDB_DELAYS_LAST_LEVEL
  result.bottommost_file_compaction_delay = UINT32_MAX;
#endif
  result.periodic_compaction_seconds = kCompactionPeriodSeconds;
  result.enable_blob_files = result.enable_blob_garbage_collection = options.blob_bytes_min != 0;
  result.min_blob_size = options.blob_bytes_min;
  if (Ascends(family) || family == Family::kKept) {
    // A read looks into one of these files, however many there are.
    result.level0_slowdown_writes_trigger = kManyFiles;
    result.level0_stop_writes_trigger = kManyFiles;
  } else {
    // After many deletes, their file is compacted without waiting for more files.
    result.table_properties_collector_factories = {
        rocksdb::NewCompactOnDeletionCollectorFactory(2 * kManyDeletes, kManyDeletes)};
  }
  if (family == Family::kValue) {
    // Erase frees the values. A rewrite by age would only copy them.
    result.periodic_compaction_seconds = 0;
    result.ttl = 0;
    // A file can be deleted without being read, once it has left level 0.
    result.table_properties_collector_factories = {NewKeyChecksums()};
    result.level0_file_num_compaction_trigger = 1;
  }
  // These records live only until the next compaction of the history.
  if (family == Family::kKept) result.compression = rocksdb::kNoCompression;
  if (family == Family::kRetained) {
    // A file of deletes overlaps all others. With a small first level and small files, it reaches
    // them in steps that fit on a nearly full disk.
    result.target_file_size_base = std::min<uint64_t>(options.file_bytes, kRetainedFileBytes);
    result.max_bytes_for_level_base = kRetainedFileBytes;
    result.max_compaction_bytes = 2 * kRetainedFileBytes;
    result.level0_file_num_compaction_trigger = 1;
  }
  if (family == Family::kDatum) {
    // Keys are written at random, so each compaction of level 0 rewrites the whole next level.
    result.level0_file_num_compaction_trigger = 16;
    result.level0_slowdown_writes_trigger = 32;
    result.level0_stop_writes_trigger = 48;
  }
  if (family == Family::kDatum || family == Family::kDeleted || family == Family::kPresence) {
    // With this filter, a lookup of a missing key takes 1.0 us instead of 3.5 us.
    result.memtable_prefix_bloom_size_ratio = 0.005;
    result.memtable_whole_key_filtering = true;
    // These keys come in order, so each search of the write buffer begins at the last one.
    result.memtable_insert_with_hint_prefix_extractor.reset(rocksdb::NewFixedPrefixTransform(0));
  }
  return result;
}

rocksdb::DBOptions DatabaseOptions(const RocksOptions& options) {
  rocksdb::DBOptions result = PortableDatabaseOptions();
  result.create_if_missing = true;
  result.create_missing_column_families = true;
  result.atomic_flush = true;
  result.avoid_flush_during_shutdown = true;
  result.max_bgerror_resume_count = 0;
  result.file_checksum_gen_factory = NewFileChecksums();
  // There is only one writer. This makes a record cost 0.43 us instead of 0.64 us.
  result.allow_concurrent_memtable_write = false;
  result.enable_write_thread_adaptive_yield = false;
  result.allow_ingest_behind = !DATUM_ROCKSDB_DELAYS_LAST_LEVEL;
  result.max_open_files = -1;
  // The kernel then reads ahead for a scan, while the scan works. It does not for single reads.
  result.advise_random_on_open = false;
  result.max_background_jobs = options.background_jobs;
  // The compactions of Erase and TidyStep do not wait for one of RocksDB's own.
  result.env->IncBackgroundThreadsIfNeeded(options.background_jobs, rocksdb::Env::LOW);
  result.write_buffer_manager =
      std::make_shared<rocksdb::WriteBufferManager>(options.write_buffers_bytes);
  result.bytes_per_sync = 1 << 20;
  // This buffer stays in the processor's cache, and larger blocks are not copied into it.
  result.writable_file_max_buffer_size = 64 << 10;
  // A sync of the log then waits for that much of a flush, and not for all of it.
  result.strict_bytes_per_sync = true;
  // Removing a file delays a sync too, if the file system discards blocks. So remove in chunks.
  result.sst_file_manager.reset(rocksdb::NewSstFileManager(
      result.env, /*info_log=*/nullptr, /*trash_dir=*/"", /*rate_bytes_per_sec=*/1 << 30,
      /*delete_existing_trash=*/true, /*status=*/nullptr, /*max_trash_db_ratio=*/100,
      /*bytes_max_delete_chunk=*/4 << 20));
  result.stats_dump_period_sec = 0;
  result.stats_persist_period_sec = 0;
  result.keep_log_file_num = 3;
  result.info_log_level = rocksdb::WARN_LEVEL;
  return result;
}

}  // namespace store
