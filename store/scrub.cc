// SPDX-License-Identifier: Apache-2.0

#include "store/scrub.h"

#include <algorithm>
#include <chrono>

#include "base/calendar.h"
#include "base/log_values.h"
#include "glog/logging.h"

namespace store {
namespace {

using Seconds = std::chrono::duration<double>;

// Other background work waits for one step.
constexpr double kStepBytesMax = 1 << 20;
// The scrub does not catch up on more time than this, so a busy period is not followed by a burst.
constexpr base::Duration kBehindMax = std::chrono::milliseconds(200);

}  // namespace

bool Scrub::Step(base::TimePoint now) {
  if (options_.bytes_per_second == 0 || machine_->lost()) return false;
  due_ = std::max(due_.value_or(now), now - kBehindMax);
  if (now <= *due_) return false;
  const auto rate = static_cast<double>(options_.bytes_per_second);
  const double allowed = std::clamp(Seconds(now - *due_).count() * rate, 1.0, kStepBytesMax);
  const absl::StatusOr<Scrubbed> done = machine_->ScrubStep(static_cast<uint64_t>(allowed));
  std::lock_guard<std::mutex> lock(mutex_);
  if (absl::IsDataLoss(done.status())) ++counts_.damages;
  // The next pass begins as soon as the state is replaced.
  if (absl::IsDataLoss(done.status()) || absl::IsUnavailable(done.status())) return false;
  if (!done.ok()) {
    LOG(WARNING) << "scrub failed error=" << base::Quoted(done.status().message());
    due_ = now + std::max<base::Duration>(options_.pause, std::chrono::seconds(1));
    return false;
  }
  counts_.bytes += done->bytes;
  *due_ += std::chrono::ceil<base::Duration>(Seconds(static_cast<double>(done->bytes) / rate));
  is_in_pass_ = !done->ends_pass;
  if (is_in_pass_) return *due_ < now && allowed == kStepBytesMax;
  counts_.last_pass_ms = base::CalendarMs();
  due_ = std::max(*due_, now + options_.pause);
  return false;
}

ScrubCounts Scrub::counts() const {
  std::lock_guard<std::mutex> lock(mutex_);
  return counts_;
}

}  // namespace store
