// SPDX-License-Identifier: Apache-2.0
//
// rocks_format.h: RocksDB's options that decide what its files look like. Their defaults change
// between versions, but members on different systems read each other's files
// (docs/design/rocksdb.md).
// Whoever opens a database for writing begins with these.
//
// Threads: any. Errors: none.

#pragma once

#include "rocksdb/options.h"
#include "rocksdb/table.h"

namespace store {

rocksdb::BlockBasedTableOptions PortableTableOptions();
rocksdb::ColumnFamilyOptions PortableFamilyOptions();
rocksdb::DBOptions PortableDatabaseOptions();

}  // namespace store
