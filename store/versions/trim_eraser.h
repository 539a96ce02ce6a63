// SPDX-License-Identifier: Apache-2.0
//
// trim_eraser.h: the background work of a trim, done in small steps.
//
// A pass goes through the changes in order. For each trimmed one, it erases the version that the
// change has replaced, and the change itself if that is a delete. So the version that was current
// at the trim stays. A crash only repeats the pass.
//
// Threads: Step from that of Compaction::Step; erased_edition from any.
// Errors:  those of the engine's reads; DataLoss.

#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/index/late_index.h"
#include "store/versions/compaction.h"
#include "store/versions/trims.h"

namespace store {

class TrimEraser {
 public:
  // Both must outlive this.
  TrimEraser(LateIndex* index, Compaction* compaction) : index_(index), compaction_(compaction) {}

  absl::Status Load();
  // `trims` are those of the newest view. True if there is more to do.
  absl::StatusOr<bool> Step(const Trims& trims, size_t records_max);

  // The edition of the trims of the last whole pass.
  int64_t erased_edition() const { return erased_edition_; }

 private:
  struct Pass {
    Trims trims;
    // The next change to look at. Nothing while older readers hold the pass up.
    std::optional<Revision> next;
  };

  absl::Status EraseSome(Engine* settled, size_t records_max);

  LateIndex* const index_;
  Compaction* const compaction_;
  std::optional<Pass> pass_;
  std::atomic<int64_t> erased_edition_ = 0;
};

}  // namespace store
