// SPDX-License-Identifier: Apache-2.0

#include "server/log/log_throttle.h"

#include <algorithm>
#include <utility>

namespace server {

bool LogThrottle::Admits(const std::string& place, size_t bytes, base::TimePoint now) {
  base::TimePoint& rested_at = rested_at_.try_emplace(place, now).first->second;
  if (rested_at >= now + kBurstLines * kLinePause) {
    ++left_out_[place];
    return false;
  }
  rested_at = std::max(rested_at, now) + static_cast<int64_t>(1 + bytes / 1024) * kLinePause;
  return true;
}

std::map<std::string, uint64_t> LogThrottle::TakeLeftOut() { return std::exchange(left_out_, {}); }

}  // namespace server
