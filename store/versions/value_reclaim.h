// SPDX-License-Identifier: Apache-2.0
//
// value_reclaim.h: frees the space of large values that a compaction or trim has made unreadable.
//
// An extent is a run of records that the engine stores together. Erasing a value rewrites the rest
// of its extent, so an extent is left alone until enough of it is dead. A crash only repeats work:
// the record in `replaced` is deleted last.
//
// Threads: one background thread. Errors: those of the engine; DataLoss.

#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/engine/engine.h"
#include "store/format/keys.h"

namespace store {

struct ReclaimLimits {
  // An extent is rewritten if this share of it is dead.
  double dead_share = 2.0 / 3;
  // The free disk space that a step may use.
  uint64_t room_bytes = UINT64_MAX;
};

// The progress of TrimEraser.
struct ErasedTrims {
  int64_t edition = 0;
  // TrimEraser has marked no value of this revision or a later one.
  int64_t end = kNeverCompacted;
};

class ValueReclaim {
 public:
  // `engine` must outlive this.
  explicit ValueReclaim(Engine* engine) : engine_(engine) {}

  // Looks at one extent. `dropped_to` is that of Compaction. True if there is more to do.
  absl::StatusOr<bool> Step(int64_t dropped_to, const ErasedTrims& trims,
                            const ReclaimLimits& limits);

 private:
  struct Pass {
    int64_t dropped_to = kNeverCompacted;
    ErasedTrims trims;
    double dead_share = 0;
    // False if the pass has left values that it should have erased.
    bool complete = true;

    std::string End() const { return RevisionKey({std::max(dropped_to, trims.end), 0}); }
  };

  absl::Status Begin(const Pass& pass);
  absl::Status Reclaim(const Extent& extent, uint64_t room_bytes);

  Engine* const engine_;
  // The present pass, or else the last one.
  Pass pass_;
  // What the pass has not looked at yet.
  std::deque<Extent> extents_;
};

}  // namespace store
