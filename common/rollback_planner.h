// SPDX-License-Identifier: Apache-2.0
//
// rollback_planner.h: computes the edits that return keys to an earlier state, or undo one revision
// (PlanRollback in proto/configuration.proto).
//
// Threads: any.
// Errors:  those of the two functions, which also check the rights; OutOfRange if a compaction has
//          overtaken the pages.

#pragma once

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/configuration.pb.h"

namespace common {

using ReadKeysPage = absl::FunctionRef<absl::StatusOr<datum::config::ReadResponse>(
    const datum::config::ReadRequest&)>;
using LeaseLives = absl::FunctionRef<absl::StatusOr<bool>(int64_t lease)>;

// Plans one page, and leaves the header alone.
absl::Status PlanRollback(const datum::config::RollbackRequest& request, ReadKeysPage read,
                          LeaseLives lives, datum::config::RollbackResponse* response);

}  // namespace common
