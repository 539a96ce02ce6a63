// SPDX-License-Identifier: Apache-2.0
//
// entry_hash.h: what one entry adds to the state hash. These are pure functions.

#pragma once

#include <span>

#include "absl/status/status.h"
#include "raft/core/types.h"
#include "store/engine/engine.h"
#include "store/format/applied_record.h"
#include "store/format/state_hash.h"

namespace store {

// Continues the hash in `numbers` with the entry's position and result.
StateHash BeginEntryHash(const AppliedRecord& numbers, const raft::Entry& entry,
                         const absl::Status& result);
// Adds the entry's writes. Splitting them over several calls gives the same hash.
void FoldWrites(std::span<const WriteOperation> writes, StateHash* hash);

}  // namespace store
