// SPDX-License-Identifier: Apache-2.0
//
// marks.h: records the random mark of a new term in the state. Members compare these marks to find
// out whether they have committed the same entries (store/ancestry/trail.h).
//
// Threads: the apply thread. Errors: those of ReadTrail.

#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "base/status.h"
#include "store/ancestry/trail.h"
#include "store/versions/pending_writes.h"

namespace store {

inline absl::Status WriteMark(uint64_t index, uint64_t mark, PendingWrites* pending) {
  ASSIGN_OR_RETURN(Trail trail, ReadTrail(*pending));
  BeginTerm(index, mark, &trail);
  pending->Put(Family::kApplied, kTrailName, pending->Copy(trail.SerializeAsString()));
  return absl::OkStatus();
}

}  // namespace store
