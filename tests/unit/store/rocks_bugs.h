// SPDX-License-Identifier: Apache-2.0
//
// rocks_bugs.h: the bugs that the system's RocksDB has (docs/design/rocksdb.md).

#pragma once

#include "rocksdb/version.h"

namespace store {

// Later versions have the fix, or the build refuses them.
constexpr bool kScansSwallowDamage = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR < 801;

}  // namespace store
