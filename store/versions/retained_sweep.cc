// SPDX-License-Identifier: Apache-2.0

#include "store/versions/retained_sweep.h"

#include <cstdlib>
#include <utility>
#include <vector>

#include "base/status.h"

namespace store {

absl::Status RetainedSweep::Step(int64_t live_bytes, int64_t purged_edition,
                                 const ReclaimLimits& limits) {
  if (!is_sweeping_) {
    ASSIGN_OR_RETURN(const std::vector<Extent> extents, engine_->Extents(Family::kRetained));
    int64_t stored = 0;
    for (const Extent& extent : extents) stored += static_cast<int64_t>(extent.value_bytes);
    const int64_t dead = stored - live_bytes;
    const bool is_much =
        static_cast<double>(dead) > limits.dead_share * static_cast<double>(stored);
    if (!is_much) dead_bytes_ = 0;
    const bool has_changed = std::abs(dead - dead_bytes_) > dead / 16;
    const bool is_purged = std::exchange(purged_edition_, purged_edition) != purged_edition;
    if (!is_purged && !(is_much && has_changed)) return absl::OkStatus();
    dead_bytes_ = dead;
  }
  is_sweeping_ =
      !engine_->Sweep(Family::kRetained, static_cast<uint64_t>(live_bytes), limits.room_bytes);
  return absl::OkStatus();
}

}  // namespace store
