// SPDX-License-Identifier: Apache-2.0
//
// load_history.h: the throughput and latency of the last hour, sampled from two histograms.
//
// Threads: Sample from one; samples from any.

#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <vector>

#include "base/metrics.h"
#include "base/time.h"

namespace server {

// The calls that have ended between two samples.
struct LoadSample {
  base::TimePoint ended_at;
  double reads_per_second = 0;
  double writes_per_second = 0;
  // 0 without calls.
  double p50_ms = 0;
  double p99_ms = 0;
};

class LoadHistory {
 public:
  static constexpr base::Duration kInterval = std::chrono::seconds(10);
  static constexpr size_t kSamplesMax = 360;

  // The histograms count durations. They must have the same bounds, and outlive this object.
  LoadHistory(const base::Histogram* reads, const base::Histogram* writes, base::TimePoint now);

  // Takes a sample if one is due.
  void Sample(base::TimePoint now);
  // Oldest first.
  std::vector<LoadSample> samples() const;

 private:
  // The counts of a histogram, as they were at the last sample.
  struct Followed {
    // Adds the calls since then to `counts`, and returns their number.
    uint64_t TakeNew(std::vector<uint64_t>* counts);

    const base::Histogram* histogram;
    std::vector<uint64_t> seen = histogram->Read().counts;
  };

  Followed reads_;
  Followed writes_;
  base::TimePoint sampled_at_;
  mutable std::mutex mutex_;
  std::deque<LoadSample> samples_;  // guarded by mutex_
};

}  // namespace server
