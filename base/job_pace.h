// SPDX-License-Identifier: Apache-2.0
//
// job_pace.h: slows long jobs down while they make the calls of clients slow.
//
// The usual p99 is that of the calls between jobs. A job rests more as long as over 1 % of the
// calls take twice as long. It always works a quarter of the time, so that it ends.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <mutex>
#include <vector>

#include "base/metrics.h"
#include "base/time.h"

namespace base {

class JobPace {
 public:
  JobPace();

  void NoteCall(Duration duration) { calls_.Add(duration); }

  // The calls between these two do not count as usual. Jobs may overlap.
  void BeginJob(TimePoint now);
  void EndJob();

  // How long a job should rest after it has `worked`.
  Duration RestAfter(Duration worked, TimePoint now);

 private:
  // The calls in each bucket since seen_. Requires: mutex_ is held.
  std::vector<uint64_t> TakeCalls();

  Histogram calls_;

  std::mutex mutex_;
  int jobs_ = 0;
  std::vector<uint64_t> seen_;
  // The first bucket of slow calls. Beyond the last one until the usual p99 is known.
  size_t slow_from_ = SIZE_MAX;
  TimePoint judged_at_;
  double rest_per_work_ = 0;
};

}  // namespace base
