// SPDX-License-Identifier: Apache-2.0
//
// log_throttle.h: limits the log lines from each call site. Clients can cause some lines as often
// as they like, which would fill the disk and push out the lines that matter.
//
// Threads: one at a time.

#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "base/time.h"

namespace server {

class LogThrottle {
 public:
  // A call site may log kBurstLines at once, and then one line in each kLinePause. A line counts
  // once more for each full KiB.
  static constexpr int kBurstLines = 200;
  static constexpr base::Duration kLinePause = std::chrono::milliseconds(100);

  // Returns false, and counts the line, if it must be left out.
  bool Admits(const std::string& call_site, size_t bytes, base::TimePoint now);

  bool has_left_out() const { return !left_out_.empty(); }
  // The number of lines that each call site has lost since the last call.
  std::map<std::string, uint64_t> TakeLeftOut();

 private:
  // The time at which a call site would have its whole burst again.
  std::map<std::string, base::TimePoint> refilled_at_;
  std::map<std::string, uint64_t> left_out_;
};

}  // namespace server
