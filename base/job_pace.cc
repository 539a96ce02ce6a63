// SPDX-License-Identifier: Apache-2.0

#include "base/job_pace.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <numeric>
#include <utility>

namespace base {
namespace {

constexpr size_t kBucketsPerDoubling = 3;
constexpr uint64_t kUsualCallsMin = 100;
constexpr Duration kWindow = std::chrono::milliseconds(100);
constexpr double kRestPerWorkMax = 3;
// A longer step has mostly waited for its reader, which is a rest already.
constexpr Duration kWorkMax = std::chrono::milliseconds(20);

// From 1 ms to 16 s.
std::vector<uint64_t> CallBounds() {
  std::vector<uint64_t> bounds(14 * kBucketsPerDoubling + 1);
  for (size_t i = 0; i < bounds.size(); ++i) {
    bounds[i] =
        static_cast<uint64_t>(1e6 * std::pow(2, static_cast<double>(i) / kBucketsPerDoubling));
  }
  return bounds;
}

uint64_t AllCalls(const std::vector<uint64_t>& calls) {
  return std::accumulate(calls.begin(), calls.end(), uint64_t{0});
}

size_t BucketOfP99(const std::vector<uint64_t>& calls) {
  const uint64_t all = AllCalls(calls);
  size_t bucket = 0;
  for (uint64_t above = all - calls[0]; above > all / 100;) above -= calls[++bucket];
  return bucket;
}

}  // namespace

JobPace::JobPace() : calls_(CallBounds()), seen_(calls_.Read().counts) {}

std::vector<uint64_t> JobPace::TakeCalls() {
  std::vector<uint64_t> calls = calls_.Read().counts;
  for (size_t i = 0; i < calls.size(); ++i) calls[i] -= std::exchange(seen_[i], calls[i]);
  return calls;
}

void JobPace::BeginJob(TimePoint now) {
  const std::lock_guard lock(mutex_);
  if (jobs_++ > 0) return;
  const std::vector<uint64_t> usual = TakeCalls();
  if (AllCalls(usual) >= kUsualCallsMin) slow_from_ = BucketOfP99(usual) + kBucketsPerDoubling + 1;
  judged_at_ = now;
  rest_per_work_ = 0;
}

void JobPace::EndJob() {
  const std::lock_guard lock(mutex_);
  if (--jobs_ == 0) TakeCalls();
}

Duration JobPace::RestAfter(Duration worked, TimePoint now) {
  const std::lock_guard lock(mutex_);
  if (now >= judged_at_ + kWindow) {
    judged_at_ = now;
    const bool is_slow = BucketOfP99(TakeCalls()) >= slow_from_;
    rest_per_work_ = std::clamp(rest_per_work_ + (is_slow ? 0.5 : -0.125), 0.0, kRestPerWorkMax);
  }
  return std::chrono::duration_cast<Duration>(std::min(worked, kWorkMax) * rest_per_work_);
}

}  // namespace base
