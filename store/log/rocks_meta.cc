// SPDX-License-Identifier: Apache-2.0

#include "store/log/rocks_meta.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "rocksdb/db.h"
#include "rocksdb/options.h"
#include "rocksdb/write_batch.h"
#include "store/engine/rocks_format.h"
#include "store/engine/rocks_status.h"

namespace store {
namespace {

class RocksMeta final : public MetaStore {
 public:
  RocksMeta(std::unique_ptr<rocksdb::DB> db, std::string directory)
      : db_(std::move(db)), directory_(std::move(directory)) {}

  absl::StatusOr<MetaRecords> ReadAll() override {
    MetaRecords records;
    rocksdb::ReadOptions options;
    // Otherwise the scan can skip damaged files without an error (facebook/rocksdb#11782).
    options.ignore_range_deletions = true;
    const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(options));
    for (at->SeekToFirst(); at->Valid(); at->Next()) {
      records[at->key().ToString()] = at->value().ToString();
    }
    if (!at->status().ok()) {
      return absl::DataLossError(
          absl::StrCat("meta: read ", directory_, ": ", at->status().ToString()));
    }
    return records;
  }

  void PutAllDurably(const MetaRecords& records) override {
    rocksdb::WriteOptions durable;
    durable.sync = true;
    rocksdb::WriteBatch batch;
    for (const auto& [name, value] : records) CHECK(batch.Put(name, value).ok());
    const rocksdb::Status status = db_->Write(durable, &batch);
    if (!status.ok()) {
      LOG(FATAL) << "meta: the disk refuses to write " << records.begin()->first << " in "
                 << directory_ << ": " << status.ToString();
    }
  }

 private:
  const std::unique_ptr<rocksdb::DB> db_;
  const std::string directory_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<MetaStore>> OpenRocksMeta(const std::string& directory) {
  rocksdb::Options options(PortableDatabaseOptions(), PortableFamilyOptions());
  options.create_if_missing = true;
  options.paranoid_checks = true;
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  options.track_and_verify_wals_in_manifest = true;
  options.max_bgerror_resume_count = 0;
  options.write_buffer_size = 1 << 20;
  options.keep_log_file_num = 2;
  rocksdb::DB* db = nullptr;
  const rocksdb::Status status = rocksdb::DB::Open(options, directory, &db);
  if (!status.ok()) {
    const std::string text = absl::StrCat("meta: open ", directory, ": ", status.ToString());
    return IsDamage(status) ? absl::DataLossError(text) : absl::InternalError(text);
  }
  return std::make_unique<RocksMeta>(std::unique_ptr<rocksdb::DB>(db), directory);
}

}  // namespace store
