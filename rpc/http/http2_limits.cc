// SPDX-License-Identifier: Apache-2.0

#include "rpc/http/http2_limits.h"

namespace rpc {
namespace {

constexpr int kStrikesMax = 2;
constexpr base::Duration kIdlePingInterval = std::chrono::hours(2);
// In each minute, at least one received byte in eight must be content. kFreeBytes of content are
// credited at the start.
constexpr uint64_t kOverheadMax = 8;
constexpr uint64_t kFreeBytes = 1 << 20;

}  // namespace

bool Http2Limits::AddPing(base::TimePoint now, bool calls_open) {
  const base::Duration interval =
      calls_open || pings_without_calls_ ? ping_interval_min_ : kIdlePingInterval;
  const bool too_early = last_ping_ != base::TimePoint::min() && now - last_ping_ < interval;
  last_ping_ = now;
  if (too_early) ++strikes_;
  return strikes_ <= kStrikesMax;
}

bool Http2Limits::AddBytes(base::TimePoint now, uint64_t received, uint64_t content) {
  StartMinute(now);
  received_bytes_ += received;
  content_bytes_ += content;
  return received_bytes_ / kOverheadMax <= content_bytes_ + kFreeBytes;
}

bool Http2Limits::Count(base::TimePoint now, int* count, int count_max) {
  StartMinute(now);
  return ++*count <= count_max;
}

void Http2Limits::StartMinute(base::TimePoint now) {
  if (minute_ != base::TimePoint::min() && now - minute_ < std::chrono::minutes(1)) return;
  minute_ = now;
  resets_ = settings_ = empty_data_ = 0;
  received_bytes_ = content_bytes_ = 0;
}

}  // namespace rpc
