// SPDX-License-Identifier: Apache-2.0
//
// batch_parts.h: writes a batch that is too large for the memory in parts, such as a delete of a
// million keys.
//
// Readers keep the view from before the batch. Undo records are written before each part, and are
// deleted together with the write of the new applied position. So if a crash or a snapshot
// interrupts the batch, opening the state undoes the parts. The log then repeats the batch.
//
// Family `applied`: "undo/" number 8   | family 1 | is delete 1 | key length 4 | value length 4 |
//                                      | key | value |, repeated
//
// Threads: the apply thread. Errors: those of the engine's reads; DataLoss.

#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "store/index/arena.h"
#include "store/index/late_index.h"
#include "store/versions/pending_writes.h"

namespace store {

class BatchParts {
 public:
  using OnWrites = absl::FunctionRef<void(std::span<const WriteOperation>)>;

  // Undoes the parts of a batch that has not ended. `revision` is that of the state's position.
  static absl::Status RollBack(Engine* engine, int64_t revision);

  // `index` must outlive this.
  explicit BatchParts(LateIndex* index) : index_(*index) { index_.BeginParts(); }

  // `before` reads the state with the earlier parts.
  absl::Status Write(std::span<const WriteOperation> part, const Reader& before);
  // After the last part. Adds the writes that must go with the new position.
  void End(PendingWrites* pending);
  // Reads back what the parts have written to `lease`, `datum` and `deleted`, in pieces.
  absl::Status Recall(int64_t revision_before, OnWrites on_writes) const;

 private:
  void WriteUndo(const std::string& record);

  LateIndex& index_;
  uint64_t undo_records_ = 0;
  // At most one for each entry. `arena_` has their bytes.
  std::vector<WriteOperation> lease_writes_;
  Arena arena_;
};

}  // namespace store
