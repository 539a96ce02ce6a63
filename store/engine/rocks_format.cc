// SPDX-License-Identifier: Apache-2.0

#include "store/engine/rocks_format.h"

#include <bit>
#include <memory>
#include <string>
#include <tuple>

#include "rocksdb/env.h"
#include "rocksdb/file_system.h"
#include "rocksdb/version.h"
#include "store/engine/rocks_direct.h"

namespace store {

constexpr std::tuple kRocksDb(ROCKSDB_MAJOR, ROCKSDB_MINOR, ROCKSDB_PATCH);
static_assert(kRocksDb >= std::tuple(7, 8, 0) && kRocksDb < std::tuple(10, 0, 0),
              "Datum needs RocksDB 7.8 to 9.x. "
              "docs/design/rocksdb.md says what to check for another one");
static_assert(kRocksDb < std::tuple(8, 1, 0) || kRocksDb >= std::tuple(8, 5, 3),
              "after a read error, a compaction of this RocksDB can lose data "
              "(docs/design/rocksdb.md)");
static_assert(std::endian::native == std::endian::little, "Datum's files assume this byte order");

namespace {

// RocksDB writes, syncs and parses a file OPTIONS-N at each open, and again for each new family.
// Nothing reads these files, and only an error keeps RocksDB from writing them.
class WithoutOptionsFiles final : public rocksdb::FileSystemWrapper {
 public:
  WithoutOptionsFiles() : FileSystemWrapper(Default()) {}

  const char* Name() const override { return "WithoutOptionsFiles"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    if (path.substr(path.rfind('/') + 1).starts_with("OPTIONS-") && path.ends_with(".dbtmp"))
      return rocksdb::IOStatus::NotSupported("Datum needs no OPTIONS file");
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok()) *file = WithChosenWrites(path, std::move(*file));
    return status;
  }
};

}  // namespace

rocksdb::BlockBasedTableOptions PortableTableOptions() {
  rocksdb::BlockBasedTableOptions table;
  // 9.0 writes version 6, which RocksDB before 8.6 reports as corrupt.
  table.format_version = 5;
  table.checksum = rocksdb::kXXH3;
  table.index_type = rocksdb::BlockBasedTableOptions::kBinarySearch;
  table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinarySearch;
  table.whole_key_filtering = true;
  table.optimize_filters_for_memory = false;
  table.block_align = false;
  return table;
}

rocksdb::ColumnFamilyOptions PortableFamilyOptions() {
  rocksdb::ColumnFamilyOptions family;
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(PortableTableOptions()));
  // With one compression for all levels, files that do not overlap move down without a rewrite.
  family.compression = rocksdb::kLZ4Compression;
  family.bottommost_compression = rocksdb::kDisableCompressionOption;
  family.compaction_style = rocksdb::kCompactionStyleLevel;
  family.num_levels = 7;
  family.level_compaction_dynamic_level_bytes = false;
  return family;
}

rocksdb::DBOptions PortableDatabaseOptions() {
  rocksdb::DBOptions database;
  database.write_dbid_to_manifest = false;
  database.wal_compression = rocksdb::kNoCompression;
  database.recycle_log_file_num = 0;
  database.manifest_preallocation_size = 64 << 10;
  static rocksdb::Env* const kEnv =
      rocksdb::NewCompositeEnv(std::make_shared<WithoutOptionsFiles>()).release();
  database.env = kEnv;
  database.fail_if_options_file_error = false;
  return database;
}

}  // namespace store
