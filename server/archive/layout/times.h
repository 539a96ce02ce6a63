// SPDX-License-Identifier: Apache-2.0
//
// times.h: the times of entries and log objects, and the steps of the calendar between them.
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

// Adds the steps from the end of `previous` to that of `link`, and returns the time there. The
// link's own time may be 0.
int64_t FindSteps(const Link& previous, std::span<const raft::EntryRef> entries, const Link& link,
                  store::ClockSteps* steps);

}  // namespace server::archive
