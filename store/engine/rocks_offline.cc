// SPDX-License-Identifier: Apache-2.0

#include "store/engine/rocks_offline.h"

#include <memory>
#include <vector>

#include "absl/functional/function_ref.h"
#include "glog/logging.h"
#include "rocksdb/db.h"
#include "store/engine/rocks_format.h"

namespace store {
namespace {

using Handles = std::vector<rocksdb::ColumnFamilyHandle*>;

void Must(const rocksdb::Status& status) { CHECK(status.ok()) << status.ToString(); }

void WithDatabase(const std::string& directory,
                  absl::FunctionRef<void(rocksdb::DB*, Handles*)> change) {
  const std::vector<std::string> names = FamiliesOf(directory);
  rocksdb::ColumnFamilyOptions options = PortableFamilyOptions();
  options.disable_auto_compactions = true;
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  families.reserve(names.size());
  for (const std::string& name : names) families.emplace_back(name, options);
  Handles handles;
  rocksdb::DB* opened = nullptr;
  Must(rocksdb::DB::Open(PortableDatabaseOptions(), directory, families, &handles, &opened));
  const std::unique_ptr<rocksdb::DB> db(opened);
  change(db.get(), &handles);
  for (rocksdb::ColumnFamilyHandle* handle : handles) Must(db->DestroyColumnFamilyHandle(handle));
}

void Compact(const std::string& directory, rocksdb::BottommostLevelCompaction last_level) {
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = last_level;
  WithDatabase(directory, [&](rocksdb::DB* db, Handles* handles) {
    for (auto* handle : *handles) Must(db->CompactRange(options, handle, nullptr, nullptr));
  });
}

}  // namespace

std::vector<std::string> FamiliesOf(const std::string& directory) {
  std::vector<std::string> names;
  Must(rocksdb::DB::ListColumnFamilies({}, directory, &names));
  return names;
}

void AddFamily(const std::string& directory, const std::string& name) {
  WithDatabase(directory, [&](rocksdb::DB* db, Handles* handles) {
    Must(db->CreateColumnFamily(PortableFamilyOptions(), name, &handles->emplace_back()));
  });
}

void MoveFilesDown(const std::string& directory) {
  Compact(directory, rocksdb::BottommostLevelCompaction::kSkip);
}

void RewriteWithoutChecksums(const std::string& directory) {
  Compact(directory, rocksdb::BottommostLevelCompaction::kForce);
}

}  // namespace store
