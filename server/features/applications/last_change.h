// SPDX-License-Identifier: Apache-2.0
//
// last_change.h: finds the newest change of a prefix, also if a compaction has dropped its history.
//
// Threads: any but the event loops. Errors: those of the view's reads; DeadlineExceeded.

#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "store/history/reads.h"

namespace server {

struct LastChange {
  int64_t revision = 0;
  // The revision of the state at the last update.
  int64_t seen_at = 0;
  // The number of keys. A drop reveals a delete that a snapshot has skipped and a compaction hides.
  int64_t keys = 0;
};

absl::Status UpdateLastChange(const store::View& view, const std::string& prefix,
                              absl::FunctionRef<bool()> is_late, LastChange* known);

}  // namespace server
