// SPDX-License-Identifier: Apache-2.0
//
// steps.h: finds the revision for a time, although the wall clock (the calendar) may have jumped.
//
// Each jump is a step. The steps cut the log into stretches, within which times ascend.
//
// Threads: any.

#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/clock.pb.h"

namespace store {

using datum::clock::Stamp;
using ClockSteps = google::protobuf::RepeatedPtrField<datum::clock::Step>;

// A write gets its time before it is committed, so times are out of order by up to this much.
inline constexpr int64_t kDisorderMsMax = 10'000;

inline bool GoesBack(int64_t from_ms, int64_t to_ms) { return to_ms + kDisorderMsMax < from_ms; }
Stamp StampOf(int64_t position, int64_t time_ms, uint64_t link = 0);

// Records that an entry has an earlier time than the one before. A full list drops its oldest step.
void AddStepBack(Stamp from, const Stamp& to, ClockSteps* steps);
// Records a measured jump of the clock, which replaces the recorded steps within it. `written_ms`
// is the time of the newest write up to `from`, or 0.
void AddMeasuredStep(int64_t written_ms, Stamp from, const Stamp& to, ClockSteps* steps);

// The states from one position to another, both included. The default is the whole log.
struct Stretch {
  Stamp begin = StampOf(0, INT64_MIN);
  Stamp end = StampOf(INT64_MAX, INT64_MAX, UINT64_MAX);
};

// The state before the first later write of a stretch, and the nearest times on both its sides.
struct Match {
  int64_t revision = 0;
  // Equal for equal states.
  int64_t position = 0;
  int64_t before_ms = INT64_MIN;
  int64_t after_ms = INT64_MAX;
  // Set if an archive has several timelines, because they can use the same revisions.
  uint32_t timeline = 0;
};

// Errors: NotFound if the caller rules this stretch out; OutOfRange if the state is not kept.
using FindMatch = absl::FunctionRef<absl::StatusOr<Match>(const Stretch&)>;

// The last call of `find` has returned the result. `now_ms` is the caller's own calendar.
// Errors: those of `find`; OutOfRange, with the revisions to choose from, unless one moment fits.
absl::StatusOr<Match> MomentOfTime(const ClockSteps& steps, int64_t time_ms, int64_t now_ms,
                                   FindMatch find);

// OutOfRange if `now_ms - ago_ms` is not that long ago, because the calendar was set since.
absl::Status CheckAgo(const ClockSteps& steps, int64_t now_ms, int64_t ago_ms);

}  // namespace store
