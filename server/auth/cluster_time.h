// SPDX-License-Identifier: Apache-2.0
//
// cluster_time.h: the calendar time on which the members agree: the median of their clocks.
//
// One member issues a simple token, and another one decides whether it has expired. By this time
// they decide alike, even if the clock of one of them is wrong. Changes get their time here too.
//
// Threads: any.

#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>

#include "absl/time/time.h"
#include "base/time.h"

namespace server {

class ClusterTime {
 public:
  // `clock` must outlive this object.
  explicit ClusterTime(const base::Clock* clock) : clock_(clock) {}

  // The clock of another member has just shown `time`.
  void Note(uint64_t member, absl::Time time);
  // `own`: what this member's clock shows. Members that have been silent for a while do not count.
  absl::Time Now(absl::Time own) const;
  // The time for a change, in milliseconds since 1970. It is `own_ms` unless that clock is wrong,
  // because the readings of other clocks lag by their way through the network.
  int64_t TimeOfChange(int64_t own_ms) const;

 private:
  struct Reading {
    absl::Time time;
    base::TimePoint noted_at;
  };

  const base::Clock* const clock_;
  // A single member notes nothing, and each request asks for the time.
  std::atomic<bool> has_readings_ = false;
  mutable std::mutex mutex_;
  std::map<uint64_t, Reading> readings_;  // guarded by mutex_
};

}  // namespace server
