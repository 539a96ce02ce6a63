// SPDX-License-Identifier: Apache-2.0
//
// rocks_options.h: how the engine sets up RocksDB and its families.

#pragma once

#include <memory>

#include "rocksdb/cache.h"
#include "rocksdb/options.h"
#include "store/engine/engine.h"
#include "store/engine/rocks_engine.h"

namespace store {

rocksdb::DBOptions DatabaseOptions(const RocksOptions& options);
rocksdb::ColumnFamilyOptions FamilyOptions(Family family, const RocksOptions& options,
                                           const std::shared_ptr<rocksdb::Cache>& cache);

}  // namespace store
