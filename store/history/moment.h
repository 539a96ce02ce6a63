// SPDX-License-Identifier: Apache-2.0
//
// moment.h: finds the revision of a moment.
//
// A lookup by time is a binary search in each stretch between two steps of the calendar.
//
// Threads: any.

#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "proto/configuration.pb.h"
#include "store/kv/view.h"

namespace store {

// The result may be compacted. For a time in retained or trimmed history, it may be too early,
// but no kept version of a key of `range` lies between. Requires: `moment` has no `ago_ms`.
// Errors: kFutureRevision; OutOfRange for a time without history, or with several moments; those of
// the engine's reads.
absl::StatusOr<int64_t> RevisionOfMoment(const View& view, const KeyRange& range,
                                         const datum::config::Moment& moment);

// The error for a moment that neither the store nor a rule has kept.
absl::Status NotRetained(const View& view, const KeyRange& range);

}  // namespace store
