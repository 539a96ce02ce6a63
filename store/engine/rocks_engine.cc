// SPDX-License-Identifier: Apache-2.0

#include "store/engine/rocks_engine.h"
#include "base/log_values.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/prefetch.h"
#include "base/status.h"
#include "base/version.h"
#include "glog/logging.h"
#include "rocksdb/cache.h"
#include "rocksdb/compaction_filter.h"
#include "rocksdb/convenience.h"
#include "rocksdb/db.h"
#include "rocksdb/filter_policy.h"
#include "rocksdb/listener.h"
#include "rocksdb/options.h"
#include "rocksdb/rate_limiter.h"
#include "rocksdb/sst_file_writer.h"
#include "rocksdb/table.h"
#include "rocksdb/utilities/checkpoint.h"
#include "rocksdb/utilities/table_properties_collectors.h"
#include "rocksdb/write_buffer_manager.h"
#include "store/engine/rocks_checksum.h"
#include "store/engine/rocks_files.h"
#include "store/engine/rocks_status.h"

namespace store {
namespace {

constexpr int kCheckpointTries = 5;
// An older file is compacted after the next flush. This removes its dropped and deleted records.
constexpr uint64_t kCompactionPeriodSeconds = 6 * 3600;
constexpr size_t kManyDeletes = 4096;
// Sorted records are scattered in memory, so they are prefetched.
constexpr size_t kRecordsAhead = 8;
constexpr size_t kPrefetchedBytesMax = 512;

rocksdb::Slice SliceOf(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
std::string_view ViewOf(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

// Records damage that a write, a flush or background work has found. Threads: any.
class DamageNote {
 public:
  // After this, errors are ignored, because another engine has replaced this one.
  void Retire() {
    std::lock_guard<std::mutex> lock(mutex_);
    retired_ = true;
  }
  // An error that is not damage ends the process.
  void Take(const char* what, const rocksdb::Status& error) {
    std::lock_guard<std::mutex> lock(mutex_);
    if (error.ok() || retired_ || error.IsShutdownInProgress() || !damage_.ok()) return;
    if (IsDamage(error)) {
      damage_ = StatusOf(error);
      LOG(ERROR) << "state damaged during=" << base::Quoted(what)
                 << " error=" << base::Quoted(error.ToString());
      return;
    }
    LOG(FATAL) << (error.IsNoSpace() ? "the disk of the state is full: " : "") << what
               << " failed: " << error.ToString();
  }
  bool in_use() const {
    std::lock_guard<std::mutex> lock(mutex_);
    return !retired_ && damage_.ok();
  }
  absl::Status damage() const {
    std::lock_guard<std::mutex> lock(mutex_);
    return damage_;
  }

 private:
  mutable std::mutex mutex_;
  bool retired_ = false;
  absl::Status damage_;
};

// Handles errors of RocksDB's background work. RocksDB's own recovery is off, because it can lose
// consistency between the families (facebook/rocksdb#11148).
class BackgroundListener final : public rocksdb::EventListener {
 public:
  explicit BackgroundListener(std::shared_ptr<DamageNote> note) : note_(std::move(note)) {}

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    note_->Take("RocksDB's background work", *error);
  }

 private:
  const std::shared_ptr<DamageNote> note_;
};

// The drop bounds of one family. The engine sets them; the filters of running compactions read
// them.
class DropBounds {
 public:
  struct Bounds {
    std::string keys_below;
    std::string values_below;
  };

  Bounds Load() const {
    std::lock_guard<std::mutex> lock(mutex_);
    return bounds_;
  }
  void RaiseKeys(std::string_view bound) {
    std::lock_guard<std::mutex> lock(mutex_);
    if (bounds_.keys_below < bound) bounds_.keys_below = bound;
  }
  void RaiseValues(std::string_view bound) {
    std::lock_guard<std::mutex> lock(mutex_);
    if (bounds_.values_below < bound) bounds_.values_below = bound;
  }

 private:
  mutable std::mutex mutex_;
  Bounds bounds_;
};

class Dropper final : public rocksdb::CompactionFilter {
 public:
  explicit Dropper(DropBounds::Bounds bounds) : bounds_(std::move(bounds)) {}

  bool Filter(int level, const rocksdb::Slice& key, const rocksdb::Slice& value,
              std::string* new_value, bool* value_changed) const override {
    return ViewOf(key) < bounds_.keys_below || ViewOf(value) < bounds_.values_below;
  }
  const char* Name() const override { return "datum.Dropper"; }

 private:
  const DropBounds::Bounds bounds_;
};

class DropperFactory final : public rocksdb::CompactionFilterFactory {
 public:
  explicit DropperFactory(std::shared_ptr<const DropBounds> bounds) : bounds_(std::move(bounds)) {}

  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context&) override {
    DropBounds::Bounds bounds = bounds_->Load();
    if (bounds.keys_below.empty() && bounds.values_below.empty()) return nullptr;
    return std::make_unique<Dropper>(std::move(bounds));
  }
  const char* Name() const override { return "datum.DropperFactory"; }

 private:
  const std::shared_ptr<const DropBounds> bounds_;
};

bool LosesRecords(Family family) {
  return family == Family::kDeleted || family == Family::kRevision || family == Family::kKept;
}

rocksdb::ColumnFamilyOptions FamilyOptions(Family family, const RocksOptions& options,
                                           const std::shared_ptr<rocksdb::Cache>& cache,
                                           const std::shared_ptr<DropBounds>& bounds) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = cache;
  table.block_size = options.block_bytes;
  // Changes are read by their revision only if they exist, so a filter would not help.
  if (family != Family::kRevision) table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  // Keep index and filter blocks within the cache limit. Otherwise memory use would grow with the
  // number of keys.
  table.cache_index_and_filter_blocks = true;
  // The filter of a whole file can be larger than a shard of the cache. Each lookup would then read
  // it from the disk again.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;

  rocksdb::ColumnFamilyOptions family_options;
  family_options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  family_options.write_buffer_size = options.family_write_buffer_bytes;
  family_options.target_file_size_base = options.file_bytes;
  family_options.max_write_buffer_number = 4;
  family_options.level_compaction_dynamic_level_bytes = true;
  // With one compression for all levels, files of `revision` move down without being rewritten.
  family_options.compression = rocksdb::kLZ4Compression;
  family_options.periodic_compaction_seconds = kCompactionPeriodSeconds;
  if (family == Family::kDatum) {
    // Keys are written at random, so each compaction of level 0 rewrites the whole next level.
    family_options.level0_file_num_compaction_trigger = 10;
    // After many deletes, the space is freed without waiting for so many files.
    family_options.table_properties_collector_factories = {
        rocksdb::NewCompactOnDeletionCollectorFactory(kManyDeletes * 2, kManyDeletes)};
  }
  if (family == Family::kDatum || family == Family::kDeleted || family == Family::kPresence) {
    // With this filter, a lookup of a missing key takes 1.0 us instead of 3.5 us.
    family_options.memtable_prefix_bloom_size_ratio = 0.02;
    family_options.memtable_whole_key_filtering = true;
  }
  if (LosesRecords(family)) {
    family_options.compaction_filter_factory = std::make_shared<DropperFactory>(bounds);
  }
  return family_options;
}

rocksdb::DBOptions DatabaseOptions(const RocksOptions& options,
                                   const std::shared_ptr<DamageNote>& note) {
  rocksdb::DBOptions database_options;
  database_options.create_if_missing = true;
  database_options.create_missing_column_families = true;
  database_options.atomic_flush = true;
  database_options.avoid_flush_during_shutdown = true;
  database_options.max_bgerror_resume_count = 0;
  database_options.listeners = {std::make_shared<BackgroundListener>(note)};
  database_options.file_checksum_gen_factory = NewFileChecksums();
  // There is only one writer. This makes a record cost 0.43 us instead of 0.64 us.
  database_options.allow_concurrent_memtable_write = false;
  database_options.enable_write_thread_adaptive_yield = false;
  // Nothing is ingested behind. But without this option, RocksDB rewrites each file of the last
  // level when a view is released, only to set its sequence numbers to zero.
  static_assert(ROCKSDB_MAJOR == 7, "later versions may keep tombstones with this option");
  database_options.allow_ingest_behind = true;
  database_options.max_open_files = -1;
  database_options.max_background_jobs = options.background_jobs;
  database_options.write_buffer_manager =
      std::make_shared<rocksdb::WriteBufferManager>(options.write_buffers_bytes);
  if (options.compaction_bytes_per_second > 0) {
    database_options.rate_limiter.reset(
        rocksdb::NewGenericRateLimiter(options.compaction_bytes_per_second));
  }
  database_options.bytes_per_sync = 1 << 20;
  database_options.stats_dump_period_sec = 0;
  database_options.stats_persist_period_sec = 0;
  database_options.keep_log_file_num = 3;
  database_options.info_log_level = rocksdb::WARN_LEVEL;
  return database_options;
}

rocksdb::Status WriteFile(const rocksdb::Options& options, const std::string& path,
                          std::span<const WriteOperation> operations) {
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(options), options, /*column_family=*/nullptr,
                                /*invalidate_page_cache=*/false, rocksdb::Env::IO_HIGH);
  rocksdb::Status status = writer.Open(path);
  for (size_t i = 0; i < operations.size() && status.ok(); ++i) {
    if (i + kRecordsAhead < operations.size()) {
      const WriteOperation& ahead = operations[i + kRecordsAhead];
      base::Prefetch(ahead.key.data());
      base::Prefetch(ahead.value.data(), std::min(ahead.value.size(), kPrefetchedBytesMax));
    }
    const WriteOperation& operation = operations[i];
    status = operation.is_delete ? writer.Delete(SliceOf(operation.key))
                                 : writer.Put(SliceOf(operation.key), SliceOf(operation.value));
  }
  return status.ok() ? writer.Finish() : status;
}

class RocksCursor final : public Cursor {
 public:
  RocksCursor(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* handle, std::string_view upper_bound,
              const rocksdb::Snapshot* snapshot)
      : upper_bound_(upper_bound), upper_slice_(SliceOf(upper_bound_)) {
    rocksdb::ReadOptions read_options;
    read_options.snapshot = snapshot;
    if (!upper_bound_.empty()) read_options.iterate_upper_bound = &upper_slice_;
    // Scans to the end of a family (backups, checks) happen once. Their blocks would evict those
    // that are read often.
    read_options.fill_cache = !upper_bound_.empty();
    // Otherwise a scan that cannot read the first block of a file skips the rest of that level,
    // without an error (facebook/rocksdb#11782). Datum never calls DeleteRange.
    read_options.ignore_range_deletions = !base::Planted("scan-swallows-damage");
    iterator_.reset(db->NewIterator(read_options, handle));
  }

  void Seek(std::string_view target) override { iterator_->Seek(SliceOf(target)); }
  void Next() override { iterator_->Next(); }
  bool Valid() const override { return iterator_->Valid(); }
  std::string_view key() const override { return ViewOf(iterator_->key()); }
  std::string_view value() const override { return ViewOf(iterator_->value()); }
  absl::Status status() const override { return StatusOf(iterator_->status()); }

 private:
  const std::string upper_bound_;
  const rocksdb::Slice upper_slice_;
  std::unique_ptr<rocksdb::Iterator> iterator_;
};

}  // namespace

class RocksEngine::Database {
 public:
  ~Database() {
    for (rocksdb::ColumnFamilyHandle* handle : handles_) {
      if (db_ != nullptr) db_->DestroyColumnFamilyHandle(handle);
    }
  }

  static absl::StatusOr<std::shared_ptr<Database>> Open(const RocksOptions& options) {
    auto database = std::make_shared<Database>();
    const std::shared_ptr<rocksdb::Cache> cache = rocksdb::NewLRUCache(options.block_cache_bytes);
    std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
    for (size_t i = 0; i < kFamilyCount; ++i) {
      const Family family = static_cast<Family>(i);
      database->bounds_[i] = std::make_shared<DropBounds>();
      descriptors.emplace_back(FamilyName(family),
                               FamilyOptions(family, options, cache, database->bounds_[i]));
    }
    // RocksDB requires the default family. It stays empty.
    descriptors.emplace_back(rocksdb::kDefaultColumnFamilyName, rocksdb::ColumnFamilyOptions());
    rocksdb::DB* db = nullptr;
    const rocksdb::Status status =
        rocksdb::DB::Open(DatabaseOptions(options, database->note_), options.directory, descriptors,
                          &database->handles_, &db);
    database->db_.reset(db);
    if (!status.ok()) {
      // CheckNotNewer has found no unknown family. So files that do not fit are damaged.
      const bool damage = IsDamage(status) || status.IsInvalidArgument();
      return absl::Status(
          damage ? absl::StatusCode::kDataLoss : StatusOf(status).code(),
          absl::StrCat("cannot open the state in ", options.directory, ": ", status.ToString()));
    }
    database->ingested_bytes_min_ = options.ingested_bytes_min;
    unlink(database->IngestedPath().c_str());
    return database;
  }

  absl::StatusOr<bool> Get(const rocksdb::ReadOptions& read_options, Family family,
                           std::string_view key, OnValue on_value) const {
    rocksdb::PinnableSlice value;
    const rocksdb::Status status = db_->Get(read_options, handle(family), SliceOf(key), &value);
    if (status.IsNotFound()) return false;
    if (!status.ok()) return StatusOf(status);
    on_value(ViewOf(value));
    return true;
  }

  rocksdb::DB* db() const { return db_.get(); }
  rocksdb::ColumnFamilyHandle* handle(Family family) const {
    return handles_[FamilyNumber(family)];
  }
  FileScrub& scrub() { return scrub_; }
  DamageNote& note() const { return *note_; }
  DropBounds& bounds(Family family) { return *bounds_[FamilyNumber(family)]; }

  rocksdb::Status FlushAll() {
    rocksdb::FlushOptions flush_options;
    flush_options.wait = true;
    return db_->Flush(flush_options, handles_);
  }

  bool ShouldIngest(std::span<const WriteOperation> operations) const {
    if (operations.empty() || operations.front().family != Family::kDatum) return false;
    size_t bytes = 0;
    size_t deletes = 0;
    for (const WriteOperation& operation : operations) {
      bytes += operation.key.size() + operation.value.size();
      if (operation.is_delete) ++deletes;
    }
    // The deletes in an ingested file would not start a compaction.
    return bytes >= ingested_bytes_min_ && deletes < kManyDeletes && note_->in_use();
  }

  // See docs/adr/0010.
  rocksdb::Status Ingest(std::span<const WriteOperation> datums) {
    const std::string path = IngestedPath();
    // A file with this name can be a hard link to a live file, so it must not be overwritten.
    if (unlink(path.c_str()) != 0 && errno != ENOENT) {
      return rocksdb::Status::IOError(path, strerror(errno));
    }
    rocksdb::Status status = WriteFile(db_->GetOptions(handle(Family::kDatum)), path, datums);
    // An ingested file is durable at once, so all earlier writes must be durable first.
    if (status.ok()) status = FlushAll();
    rocksdb::IngestExternalFileOptions options;
    options.move_files = true;
    options.write_global_seqno = false;
    // RocksDB's own flush could leave out a family (facebook/rocksdb#11148).
    options.allow_blocking_flush = false;
    if (status.ok()) status = db_->IngestExternalFile(handle(Family::kDatum), {path}, options);
    unlink(path.c_str());
    return status;
  }

 private:
  std::string IngestedPath() const { return db_->GetName() + "/ingesting"; }

  size_t ingested_bytes_min_ = 0;
  const std::shared_ptr<DamageNote> note_ = std::make_shared<DamageNote>();
  std::unique_ptr<rocksdb::DB> db_;
  // The index is the family number. The default family is the last one.
  std::vector<rocksdb::ColumnFamilyHandle*> handles_;
  std::array<std::shared_ptr<DropBounds>, kFamilyCount> bounds_;
  FileScrub scrub_;
};

namespace {

class RocksView final : public Reader {
 public:
  explicit RocksView(std::shared_ptr<RocksEngine::Database> database)
      : database_(std::move(database)), snapshot_(database_->db()->GetSnapshot()) {
    CHECK(snapshot_ != nullptr) << "RocksDB gave no snapshot";
  }
  ~RocksView() override { database_->db()->ReleaseSnapshot(snapshot_); }
  RocksView(const RocksView&) = delete;
  RocksView& operator=(const RocksView&) = delete;

  absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override {
    rocksdb::ReadOptions read_options;
    read_options.snapshot = snapshot_;
    return database_->Get(read_options, family, key, on_value);
  }
  std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override {
    return std::make_unique<RocksCursor>(database_->db(), database_->handle(family), upper_bound,
                                         snapshot_);
  }

 private:
  const std::shared_ptr<RocksEngine::Database> database_;
  const rocksdb::Snapshot* const snapshot_;
};

}  // namespace

RocksEngine::RocksEngine(std::shared_ptr<Database> database) : database_(std::move(database)) {}

RocksEngine::~RocksEngine() = default;

absl::Status RocksEngine::CheckNotNewer(const std::string& directory) {
  std::vector<std::string> names;
  if (!rocksdb::DB::ListColumnFamilies({}, directory, &names).ok()) return absl::OkStatus();
  std::erase(names, rocksdb::kDefaultColumnFamilyName);
  for (size_t i = 0; i < kFamilyCount; ++i) std::erase(names, FamilyName(static_cast<Family>(i)));
  if (names.empty()) return absl::OkStatus();
  return base::NewerDataError(absl::StrCat(
      "the state in ", directory, " has the unknown column family ", base::Quoted(names.front())));
}

absl::StatusOr<std::unique_ptr<Engine>> RocksEngine::Open(const RocksOptions& options) {
  RETURN_IF_ERROR(CheckNotNewer(options.directory));
  auto database = Database::Open(options);
  if (!database.ok()) return database.status();
  return std::unique_ptr<Engine>(new RocksEngine(*std::move(database)));
}

absl::StatusOr<bool> RocksEngine::Get(Family family, std::string_view key, OnValue on_value) const {
  return database_->Get(rocksdb::ReadOptions(), family, key, on_value);
}

std::unique_ptr<Cursor> RocksEngine::NewCursor(Family family, std::string_view upper_bound) const {
  return std::make_unique<RocksCursor>(database_->db(), database_->handle(family), upper_bound,
                                       nullptr);
}

void RocksEngine::Write(std::span<const WriteOperation> operations) {
  size_t bytes = 0;
  for (const auto& operation : operations) {
    bytes += operation.key.size() + operation.value.size() + 16;
  }
  if (!database_->note().damage().ok()) return;
  rocksdb::WriteBatch batch(bytes);
  rocksdb::Status status;
  for (const WriteOperation& operation : operations) {
    rocksdb::ColumnFamilyHandle* handle = database_->handle(operation.family);
    status = operation.is_delete
                 ? batch.Delete(handle, SliceOf(operation.key))
                 : batch.Put(handle, SliceOf(operation.key), SliceOf(operation.value));
    if (!status.ok()) LOG(FATAL) << "cannot build a batch for the state: " << status.ToString();
  }
  rocksdb::WriteOptions write_options;
  write_options.disableWAL = true;
  status = database_->db()->Write(write_options, &batch);
  database_->note().Take("a write to the state", status);
}

void RocksEngine::WriteSorted(std::span<const WriteOperation> operations) {
  if (database_->ShouldIngest(operations)) {
    const rocksdb::Status status = database_->Ingest(operations);
    if (status.ok()) return;
    LOG_IF(WARNING, database_->note().in_use())
        << "file of datums not added error=" << base::Quoted(status.ToString())
        << " action=\"uses the write buffer\"";
  }
  Engine::WriteSorted(operations);
}

std::shared_ptr<const Reader> RocksEngine::NewView() const {
  return std::make_shared<RocksView>(database_);
}

void RocksEngine::Flush() { database_->note().Take("a flush of the state", database_->FlushAll()); }

absl::Status RocksEngine::damage() const { return database_->note().damage(); }

absl::Status RocksEngine::CheckFiles() const { return CheckFileSizes(database_->db()); }

absl::StatusOr<Scrubbed> RocksEngine::ScrubStep(uint64_t bytes_max) {
  return database_->scrub().Step(database_->db(), bytes_max);
}

void RocksEngine::Retire() {
  database_->note().Retire();
  rocksdb::CancelAllBackgroundWork(database_->db(), /*wait=*/true);
}

absl::StatusOr<bool> RocksEngine::GetPersisted(Family family, std::string_view key,
                                               OnValue on_value) const {
  rocksdb::ReadOptions read_options;
  read_options.read_tier = rocksdb::kPersistedTier;
  return database_->Get(read_options, family, key, on_value);
}

void RocksEngine::DropKeysBelow(Family family, std::string_view bound) {
  CHECK(LosesRecords(family)) << FamilyName(family);
  database_->bounds(family).RaiseKeys(bound);
  const rocksdb::Slice end = SliceOf(bound);
  const rocksdb::Status status = rocksdb::DeleteFilesInRange(
      database_->db(), database_->handle(family), nullptr, &end, /*include_end=*/false);
  // An error only delays the release of disk space: the compaction filter will remove these
  // records.
  if (!status.ok()) {
    LOG(ERROR) << "old files of the state not removed error=" << base::Quoted(status.ToString());
  }
}

void RocksEngine::DropValuesBelow(Family family, std::string_view bound) {
  CHECK(LosesRecords(family)) << FamilyName(family);
  database_->bounds(family).RaiseValues(bound);
}

absl::Status RocksEngine::Checkpoint(const std::string& directory) {
  rocksdb::Checkpoint* made = nullptr;
  rocksdb::Status status = rocksdb::Checkpoint::Create(database_->db(), &made);
  if (!status.ok()) return StatusOf(status);
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  for (int tries = 0; tries < kCheckpointTries; ++tries) {
    Flush();
    if (!damage().ok()) return damage();
    // With UINT64_MAX, CreateCheckpoint does not flush by itself (facebook/rocksdb#11148). If a
    // MANIFEST was deleted meanwhile, try again (facebook/rocksdb#12882).
    status = checkpoint->CreateCheckpoint(directory, UINT64_MAX);
    if (status.ok() || status.IsInvalidArgument()) break;
  }
  if (!status.ok() || base::Planted("checkpoint-not-checked")) return StatusOf(status);
  return CheckCheckpoint(directory);
}

uint64_t RocksEngine::PhysicalBytes() const {
  uint64_t bytes = 0;
  for (const char* property : {"rocksdb.total-sst-files-size", "rocksdb.cur-size-all-mem-tables"}) {
    uint64_t part = 0;
    if (database_->db()->GetAggregatedIntProperty(property, &part)) bytes += part;
  }
  return bytes;
}

uint64_t RocksEngine::EstimateRecords(Family family) const {
  uint64_t records = 0;
  database_->db()->GetIntProperty(database_->handle(family), "rocksdb.estimate-num-keys", &records);
  return records;
}

uint64_t RocksEngine::EstimateBytes(Family family, std::string_view begin,
                                    std::string_view end) const {
  // Keys after this one are not counted. They do not occur in practice.
  static const std::string kEnd(1 << 10, '\xff');
  const rocksdb::Range range(
      {begin.data(), begin.size()},
      end.empty() ? rocksdb::Slice(kEnd) : rocksdb::Slice(end.data(), end.size()));
  rocksdb::SizeApproximationOptions options;
  options.include_memtables = true;
  uint64_t bytes = 0;
  const rocksdb::Status status =
      database_->db()->GetApproximateSizes(options, database_->handle(family), &range, 1, &bytes);
  return status.ok() ? bytes : 0;
}

}  // namespace store
