// SPDX-License-Identifier: Apache-2.0

#include "base/progress.h"

#include <chrono>
#include <cmath>

#include "glog/logging.h"

namespace base {

double ShareOf(uint64_t part, uint64_t whole) {
  return part >= whole ? 1 : static_cast<double>(part) / static_cast<double>(whole);
}

int64_t SecondsLeft(Duration elapsed, double done) {
  const double seconds = std::chrono::duration<double>(elapsed).count();
  return static_cast<int64_t>(std::ceil(seconds * (1 - done) / done));
}

void ProgressLog::Note(double done) {
  constexpr Duration kInterval = std::chrono::seconds(5);
  const TimePoint now = clock_.Now();
  if (done <= 0 || now < logged_at_ + kInterval) return;
  logged_at_ = now;
  LOG(INFO) << line_ << " percent=" << static_cast<int>(100 * done)
            << " seconds_left=" << SecondsLeft(now - began_, done);
}

}  // namespace base
