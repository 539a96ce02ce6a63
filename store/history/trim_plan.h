// SPDX-License-Identifier: Apache-2.0
//
// trim_plan.h: measures what a trim would free, and makes its command.
//
// Each function reads all changes of a view, so that apply does not have to.
//
// Threads: any. Errors: those of the engine's reads; DataLoss; those of `go_on`.

#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/kv/view.h"

namespace store {

// A trim of `key` to a later revision than `revision` would free `bytes`.
using VisitTrimmable =
    absl::FunctionRef<void(std::string_view key, int64_t revision, int64_t bytes)>;
// Called for each record. An error ends the work.
using GoOn = absl::FunctionRef<absl::Status()>;

// Visits the history of `range` that a trim could free, including versions that the rule `yielding`
// retains (see Yields). Returns the bytes that earlier trims have taken from that rule, and that
// the leader has not dropped yet.
absl::StatusOr<int64_t> ForEachTrimmable(const View& view, const KeyRange& range,
                                         const datum::config::RetentionRule& yielding, GoOn go_on,
                                         VisitTrimmable visit);

// Requires: no range has a revision above that of the view.
absl::StatusOr<datum::retention::Trim> PlanTrim(const View& view,
                                                std::span<const TrimmedRange> ranges,
                                                const datum::config::RetentionRule& yielding,
                                                GoOn go_on);

}  // namespace store
