// SPDX-License-Identifier: Apache-2.0
//
// rocks_status.h: distinguishes damaged files from other errors of RocksDB.

#pragma once

#include "absl/status/status.h"
#include "rocksdb/status.h"

namespace store {

// True if `status` means that files are lost or changed. The process need not end then, if another
// copy exists. False for errors that may be gone at the next start: a full disk, missing
// permissions, too many open files, a directory in use.
bool IsDamage(const rocksdb::Status& status);

// DataLoss for damage, ResourceExhausted for a full disk, Internal for other errors.
absl::Status StatusOf(const rocksdb::Status& status);

}  // namespace store
