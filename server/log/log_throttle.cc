// SPDX-License-Identifier: Apache-2.0

#include "server/log/log_throttle.h"

#include <algorithm>
#include <utility>

namespace server {

bool LogThrottle::Admits(const std::string& call_site, size_t bytes, base::TimePoint now) {
  base::TimePoint& refilled_at = refilled_at_.try_emplace(call_site, now).first->second;
  if (refilled_at >= now + kBurstLines * kLinePause) {
    ++left_out_[call_site];
    return false;
  }
  refilled_at = std::max(refilled_at, now) + static_cast<int64_t>(1 + bytes / 1024) * kLinePause;
  return true;
}

std::map<std::string, uint64_t> LogThrottle::TakeLeftOut() { return std::exchange(left_out_, {}); }

}  // namespace server
