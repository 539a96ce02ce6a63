// SPDX-License-Identifier: Apache-2.0
//
// limit_count.h: counts what counts towards a new limit.
//
// Counting all keys takes long, so another thread does it, not the apply thread. Keys change
// meanwhile. AddChanges then corrects the count. The apply thread makes only the last correction.
//
// Threads: those of the readers.
// Errors:  those of the reads.

#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/engine/engine.h"
#include "store/kv/limit_table.h"
#include "store/versions/key_space.h"

namespace store {

// Counts all live datums.
absl::StatusOr<Use> CountUse(const KeySpace& keys, const Limit& limit);

// Corrects *use, which was right at revision `from`, to the present state of `keys`, whose revision
// is `to`. Returns false if there are more than `changes_max` changes between the two.
// Requires: the versions at `from` can be read.
absl::StatusOr<bool> AddChanges(const Reader& records, const KeySpace& keys, const Limit& limit,
                                int64_t from, int64_t to, size_t changes_max, Use* use);

}  // namespace store
