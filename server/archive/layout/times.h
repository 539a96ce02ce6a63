// SPDX-License-Identifier: Apache-2.0
//
// times.h: the times of entries and log objects, and the jumps ("steps") of the wall clock between
// them. A restore to a time needs both.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <span>

#include "raft/core/types.h"
#include "server/archive/layout/sealed.h"
#include "store/clock/steps.h"

namespace server::archive {

// A store::Stamp's position, which ascends through all timelines.
inline int64_t PositionOf(uint32_t timeline, uint64_t index) {
  return static_cast<int64_t>(uint64_t{timeline} << 44 | index);
}
inline int64_t PositionOf(const Link& link) {
  return PositionOf(link.timeline(), link.end().index());
}

// When a member took the request. 0 for most entries that the cluster makes itself.
int64_t TimeOf(const raft::Entry& entry);

// Adds the clock steps between the ends of `previous` and `link`, and returns the time at the end
// of `link`. The time that `link` states may be 0.
int64_t FindSteps(const Link& previous, std::span<const raft::EntryRef> entries, const Link& link,
                  store::ClockSteps* steps);

}  // namespace server::archive
