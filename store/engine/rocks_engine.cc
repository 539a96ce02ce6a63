// SPDX-License-Identifier: Apache-2.0

#include "store/engine/rocks_engine.h"
#include "base/log_values.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/status.h"
#include "base/version.h"
#include "glog/logging.h"
#include "rocksdb/cache.h"
#include "rocksdb/convenience.h"
#include "rocksdb/db.h"
#include "rocksdb/listener.h"
#include "rocksdb/options.h"
#include "rocksdb/utilities/checkpoint.h"
#include "store/engine/rocks_direct.h"
#include "store/engine/rocks_dropper.h"
#include "store/engine/rocks_files.h"
#include "store/engine/rocks_format.h"
#include "store/engine/rocks_options.h"
#include "store/engine/rocks_status.h"
#include "store/engine/rocks_tidy.h"
#include "store/engine/write_gate.h"

// From RocksDB 8 on, cache.h only declares the class Cache.
#if __has_include("rocksdb/advanced_cache.h")
#include "rocksdb/advanced_cache.h"
#endif

namespace store {
namespace {

constexpr int kCheckpointTries = 5;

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
  // All must outlive the database.
  BackgroundListener(const RocksOptions* options, const std::atomic<bool>* values_are_cached,
                     DamageNote* note, WriteGate* gate)
      : options_(*options), values_are_cached_(values_are_cached), note_(note), gate_(gate) {}

  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& file) override {
    if (*values_are_cached_ && file.cf_name == FamilyName(Family::kValue))
      ChooseDirectWrites(file.file_path, options_.direct_bytes);
  }
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& file) override {
    if (options_.before_durable && file.reason == rocksdb::TableFileCreationReason::kFlush)
      options_.before_durable();
  }
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    note_->Take("RocksDB's background work", *error);
  }
  void OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) override {
    if (job.compaction_reason == rocksdb::CompactionReason::kManualCompaction) gate_->Open();
  }

 private:
  const RocksOptions& options_;
  const std::atomic<bool>* const values_are_cached_;
  DamageNote* const note_;
  WriteGate* const gate_;
};

bool LosesRecords(Family family) {
  return family == Family::kDeleted || family == Family::kRevision || family == Family::kKept ||
         family == Family::kValue;
}

std::vector<std::string> FamiliesIn(const std::string& directory) {
  std::vector<std::string> names;
  if (!rocksdb::DB::ListColumnFamilies({}, directory, &names).ok()) names.clear();
  return names;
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
    // Values are only scanned as a whole. Each of their small blocks would cost a system call.
    if (handle != nullptr && handle->GetName() == FamilyName(Family::kValue)) {
      read_options.readahead_size = 256 << 10;
    }
    // Otherwise a scan that cannot read the first block of a file skips the rest of that level,
    // without an error (facebook/rocksdb#11782). Datum never calls DeleteRange.
    read_options.ignore_range_deletions = !base::Planted("scan-swallows-damage");
    iterator_.reset(handle == nullptr ? rocksdb::NewEmptyIterator()
                                      : db->NewIterator(read_options, handle));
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
  explicit Database(const RocksOptions& options)
      : options_(options), cache_(rocksdb::NewLRUCache(options.block_cache_bytes)) {
    for (auto& dropper : droppers_) dropper = std::make_shared<Dropper>();
  }
  ~Database() {
    for (rocksdb::ColumnFamilyHandle* handle : all_handles_) {
      if (db_ != nullptr) db_->DestroyColumnFamilyHandle(handle);
    }
  }

  absl::Status Open() {
    const std::vector<std::string> existing = FamiliesIn(options_.directory);
    std::vector<Family> families;
    std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
    for (size_t i = 0; i < kFamilyCount; ++i) {
      const Family family = static_cast<Family>(i);
      if (family >= Family::kValue && std::ranges::count(existing, FamilyName(family)) == 0)
        continue;
      families.push_back(family);
      descriptors.emplace_back(FamilyName(family), OptionsOf(family));
    }
    // RocksDB requires the default family. It stays empty.
    descriptors.emplace_back(rocksdb::kDefaultColumnFamilyName, PortableFamilyOptions());
    rocksdb::DBOptions options = DatabaseOptions(options_);
    options.listeners = {
        std::make_shared<BackgroundListener>(&options_, &values_are_cached, &note_, &gate_)};
    rocksdb::DB* db = nullptr;
    const rocksdb::Status status =
        rocksdb::DB::Open(options, options_.directory, descriptors, &all_handles_, &db);
    db_.reset(db);
    if (!status.ok()) {
      // CheckNotNewer has found no unknown family. So files that do not fit are damaged.
      const bool damage = IsDamage(status) || status.IsInvalidArgument();
      return absl::Status(
          damage ? absl::StatusCode::kDataLoss : StatusOf(status).code(),
          absl::StrCat("cannot open the state in ", options_.directory, ": ", status.ToString()));
    }
    for (size_t i = 0; i < families.size(); ++i) {
      handles_[FamilyNumber(families[i])] = all_handles_[i];
    }
    return absl::OkStatus();
  }

  absl::StatusOr<bool> Get(const rocksdb::ReadOptions& read_options, Family family,
                           std::string_view key, OnValue on_value) const {
    rocksdb::ColumnFamilyHandle* const in = handle(family);
    if (in == nullptr) return false;
    rocksdb::PinnableSlice value;
    const rocksdb::Status status = db_->Get(read_options, in, SliceOf(key), &value);
    if (status.IsNotFound()) return false;
    if (!status.ok()) return StatusOf(status);
    on_value(ViewOf(value));
    return true;
  }

  rocksdb::DB* db() const { return db_.get(); }
  const RocksOptions& options() const { return options_; }
  // Null if the family does not exist yet.
  rocksdb::ColumnFamilyHandle* handle(Family family) const {
    return handles_[FamilyNumber(family)].load(std::memory_order_acquire);
  }
  FileScrub& scrub() { return scrub_; }
  DamageNote& note() { return note_; }
  WriteGate& gate() { return gate_; }
  Dropper& dropper(Family family) { return *droppers_[FamilyNumber(family)]; }

  // Null if the family cannot be created, which is damage.
  rocksdb::ColumnFamilyHandle* HandleForWrite(Family family) {
    if (handle(family) != nullptr) return handle(family);
    // A flush that has begun would leave out the new family.
    std::lock_guard<std::mutex> lock(flush_mutex_);
    if (handle(family) != nullptr) return handle(family);
    rocksdb::ColumnFamilyHandle* created = nullptr;
    note_.Take("the creation of a family",
               db_->CreateColumnFamily(OptionsOf(family), FamilyName(family), &created));
    if (created != nullptr) all_handles_.push_back(created);
    return handles_[FamilyNumber(family)] = created;
  }

  void Flush() {
    std::lock_guard<std::mutex> lock(flush_mutex_);
    gate_.Flush([&] {
      const uint64_t written = db_->GetLatestSequenceNumber();
      // From 7.10 on, Flush can return as soon as an earlier flush has ended
      // (docs/design/rocksdb.md).
      do {
        note_.Take("a flush of the state", db_->Flush({}, all_handles_));
      } while (note_.in_use() && IsFlushing(db(), written));
    });
  }

  // Compacts all files with keys in the range.
  void Rewrite(const FamilyRange& range) {
    if (gate_.Close(range)) Flush();
    rocksdb::CompactRangeOptions options;
    options.exclusive_manual_compaction = false;
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
    const rocksdb::Slice first = SliceOf(range.first);
    const rocksdb::Slice last = SliceOf(range.last);
    if (note_.in_use()) {
      note_.Take("a compaction of the state",
                 db_->CompactRange(options, handle(range.family), &first, &last));
    }
    gate_.Open();
  }

  // Removes the file that has exactly these keys, if there is one.
  void DeleteWholeFile(Family family, std::span<const std::string> keys) {
    const rocksdb::Slice first = SliceOf(keys.front());
    const rocksdb::Slice last = SliceOf(keys.back());
    // With the gate closed, no other key gets into a file of this range.
    if (!gate_.Close({family, keys.front(), keys.back()}) &&
        FamilyFiles(db(), handle(family)).IsWholeFile(keys)) {
      note_.Take("the removal of a file",
                 rocksdb::DeleteFilesInRange(db(), handle(family), &first, &last));
    }
    gate_.Open();
  }

  // Removes files that have only dropped keys, except in level 0.
  void DeleteDroppedFiles(Family family) {
    const std::string bound = dropper(family).unwanted().keys_below;
    if (bound.empty() || handle(family) == nullptr) return;
    const rocksdb::Slice end = SliceOf(bound);
    const rocksdb::Status status =
        rocksdb::DeleteFilesInRange(db(), handle(family), nullptr, &end, /*include_end=*/false);
    // An error only delays the release of disk space: the compaction filter will remove these
    // records.
    LOG_IF(ERROR, !status.ok()) << "old files of the state not removed error="
                                << base::Quoted(status.ToString());
  }

  // The blocks of deleted files stay in the cache until others displace them. A store that has
  // shrunk may never read so many.
  void EmptyCacheIfFilesHaveShrunk() {
    uint64_t bytes = 0;
    if (!db_->GetAggregatedIntProperty("rocksdb.live-sst-files-size", &bytes)) return;
    file_bytes_max_ = std::max(file_bytes_max_, bytes);
    if (bytes >= file_bytes_max_ / 4) return;
    file_bytes_max_ = bytes;
    cache_->EraseUnRefEntries();
  }

  std::atomic<bool> values_are_cached = false;
  // The bound of DropValuesBelow for which TidyStep has last read the family.
  std::array<std::string, kFamilyCount> tidied_values_below;
  // The sequence number at the first call of an unfinished Sweep, or 0.
  std::array<uint64_t, kFamilyCount> sweep_began_at = {};

 private:
  rocksdb::ColumnFamilyOptions OptionsOf(Family family) const {
    rocksdb::ColumnFamilyOptions options = FamilyOptions(family, options_, cache_);
    if (LosesRecords(family)) options.compaction_filter_factory = droppers_[FamilyNumber(family)];
    return options;
  }

  const RocksOptions options_;
  const std::shared_ptr<rocksdb::Cache> cache_;
  DamageNote note_;
  WriteGate gate_;
  std::array<std::shared_ptr<Dropper>, kFamilyCount> droppers_;
  std::unique_ptr<rocksdb::DB> db_;
  std::array<std::atomic<rocksdb::ColumnFamilyHandle*>, kFamilyCount> handles_ = {};
  std::mutex flush_mutex_;
  // Protected by flush_mutex_. It includes the default family.
  std::vector<rocksdb::ColumnFamilyHandle*> all_handles_;
  FileScrub scrub_;
  // The largest size of all files since the cache was emptied. Only TidyStep uses it.
  uint64_t file_bytes_max_ = 0;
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
  std::vector<std::string> names = FamiliesIn(directory);
  std::erase(names, rocksdb::kDefaultColumnFamilyName);
  for (size_t i = 0; i < kFamilyCount; ++i) std::erase(names, FamilyName(static_cast<Family>(i)));
  if (names.empty()) return absl::OkStatus();
  return base::NewerDataError(absl::StrCat(
      "the state in ", directory, " has the unknown column family ", base::Quoted(names.front())));
}

absl::StatusOr<std::unique_ptr<Engine>> RocksEngine::Open(const RocksOptions& options) {
  RETURN_IF_ERROR(CheckNotNewer(options.directory));
  auto database = std::make_shared<Database>(options);
  RETURN_IF_ERROR(database->Open());
  return std::unique_ptr<Engine>(new RocksEngine(std::move(database)));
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
    rocksdb::ColumnFamilyHandle* handle = database_->HandleForWrite(operation.family);
    if (handle == nullptr) return;
    status = operation.is_delete
                 ? batch.Delete(handle, SliceOf(operation.key))
                 : batch.Put(handle, SliceOf(operation.key), SliceOf(operation.value));
    if (!status.ok()) LOG(FATAL) << "cannot build a batch for the state: " << status.ToString();
  }
  rocksdb::WriteOptions write_options;
  write_options.disableWAL = true;
  database_->gate().Pass(operations,
                         [&] { status = database_->db()->Write(write_options, &batch); });
  database_->note().Take("a write to the state", status);
}

std::shared_ptr<const Reader> RocksEngine::NewView() const {
  return std::make_shared<RocksView>(database_);
}

void RocksEngine::Flush() { database_->Flush(); }

void RocksEngine::NoteValuesCached(bool are_cached) { database_->values_are_cached = are_cached; }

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
  database_->dropper(family).RaiseKeys(bound);
}

void RocksEngine::DropValuesBelow(Family family, std::string_view bound) {
  CHECK(LosesRecords(family)) << FamilyName(family);
  database_->dropper(family).RaiseValues(bound);
}

absl::StatusOr<std::vector<Extent>> RocksEngine::Extents(Family family) const {
  if (database_->handle(family) == nullptr) return std::vector<Extent>();
  return FamilyFiles(database_->db(), database_->handle(family)).Extents();
}

absl::StatusOr<bool> RocksEngine::Erase(Family family, std::span<const std::string> keys) {
  CHECK(LosesRecords(family)) << FamilyName(family);
  if (database_->handle(family) == nullptr) return true;
  database_->DeleteWholeFile(family, keys);
  const auto erasure = std::make_shared<Dropper::Erasure>();
  erasure->keys.assign(keys.begin(), keys.end());
  database_->dropper(family).SetErasure(erasure);
  database_->Rewrite({family, keys.front(), keys.back()});
  database_->dropper(family).SetErasure(nullptr);
  RETURN_IF_ERROR(damage());
  if (!database_->note().in_use()) return false;
  if (erasure->met == keys.size()) return true;
  // Some were gone before, or RocksDB has moved their file out of the compaction's way.
  for (const std::string& key : keys) {
    ASSIGN_OR_RETURN(const bool found, Get(family, key, [](std::string_view) {}));
    if (found) return false;
  }
  return true;
}

void RocksEngine::Compact(Family family, uint64_t room_bytes) {
  if (database_->handle(family) == nullptr) return;
  Flush();
  const auto all = FamilyFiles(database_->db(), database_->handle(family)).All();
  if (all.has_value() && all->needed_bytes <= room_bytes)
    database_->Rewrite({family, all->first, all->last});
}

bool RocksEngine::Sweep(Family family, uint64_t live_bytes, uint64_t room_bytes) {
  if (database_->handle(family) == nullptr) return true;
  uint64_t& began_at = database_->sweep_began_at[FamilyNumber(family)];
  if (began_at == 0) began_at = database_->db()->GetLatestSequenceNumber();
  if (OldestView(database_->db()) < began_at) return false;
  // With their keys, small records take up to twice their size.
  const uint64_t step = FamilyFiles(database_->db(), database_->handle(family)).LargestCompaction();
  // RocksDB's own compactions can make the step smaller, so the caller tries again.
  if (std::min(2 * live_bytes, step) > room_bytes) return false;
  began_at = 0;
  Compact(family, UINT64_MAX);
  return true;
}

bool RocksEngine::TidyStep(uint64_t room_bytes) {
  bool tidied = false;
  for (size_t i = 0; i < kFamilyCount && database_->note().in_use(); ++i) {
    const Family family = static_cast<Family>(i);
    if (database_->handle(family) == nullptr) continue;
    database_->DeleteDroppedFiles(family);
    const FamilyFiles files(database_->db(), database_->handle(family));
    const Dropper::Unwanted unwanted = database_->dropper(family).unwanted();
    std::vector<Untidy> found;
    std::string& tidied_below = database_->tidied_values_below[i];
    // After an error, reads of the family report the damage.
    if (tidied_below != unwanted.values_below &&
        (!files.FindDroppedValues(unwanted.values_below, &found).ok() || found.empty())) {
      tidied_below = unwanted.values_below;
    }
    files.FindDroppedKeys(unwanted.keys_below, &found);
    files.FindDeletes(&found);
    files.FindSmallFiles(database_->options().file_bytes, &found);
    const auto fits = std::ranges::find_if(
        found, [&](const Untidy& untidy) { return untidy.needed_bytes <= room_bytes; });
    if (fits == found.end()) continue;
    database_->Rewrite({family, fits->first, fits->last});
    tidied = true;
  }
  if (database_->note().in_use()) {
    database_->note().Take("the removal of replaced files", DeleteReplacedFiles(database_->db()));
    database_->EmptyCacheIfFilesHaveShrunk();
  }
  return tidied;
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
  if (database_->handle(family) == nullptr) return 0;
  database_->db()->GetIntProperty(database_->handle(family), "rocksdb.estimate-num-keys", &records);
  return records;
}

uint64_t RocksEngine::EstimateBytes(Family family, std::string_view begin,
                                    std::string_view end) const {
  if (database_->handle(family) == nullptr) return 0;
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
