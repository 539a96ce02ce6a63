// SPDX-License-Identifier: Apache-2.0
//
// ages.h: how old a revision or a proposal is at least, whatever the calendar shows.
//
// Threads: any.

#pragma once

#include <cstdint>

#include "proto/clock.pb.h"

namespace store {

using ClockRecord = datum::clock::Record;

// Samples are this part of their age apart.
inline constexpr int kSamplesPerAge = 32;

// `time_ms` is the calendar.
void AddSample(const datum::clock::Sample& sample, int64_t time_ms, ClockRecord* record);

// The calendar, from `written_ms` to `now_ms`, counts only for the time before the first sample.
int64_t AgeOfRevision(const ClockRecord& record, int64_t revision, int64_t written_ms,
                      int64_t now_ms);
int64_t AgeOfProposal(const ClockRecord& record, int64_t id, int64_t written_ms, int64_t now_ms);

}  // namespace store
