// SPDX-License-Identifier: Apache-2.0
//
// ages.h: a lower bound for the age of a revision or a proposal. It comes from samples of the
// elapsed time, so that setting the wall clock does not change it.
//
// Threads: any.

#pragma once

#include <cstdint>

#include "proto/clock.pb.h"

namespace store {

using ClockRecord = datum::clock::Record;

// Old samples are thinned out, until the gap between two is about their age divided by this.
inline constexpr int kSamplesPerAge = 32;

// `time_ms` is the time of the wall clock.
void AddSample(const datum::clock::Sample& sample, int64_t time_ms, ClockRecord* record);

// The wall clock (`written_ms`, `now_ms`) counts only for the time before the first sample.
int64_t AgeOfRevision(const ClockRecord& record, int64_t revision, int64_t written_ms,
                      int64_t now_ms);
int64_t AgeOfProposal(const ClockRecord& record, int64_t id, int64_t written_ms, int64_t now_ms);

}  // namespace store
