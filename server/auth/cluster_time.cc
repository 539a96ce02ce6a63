// SPDX-License-Identifier: Apache-2.0

#include "server/auth/cluster_time.h"

#include <algorithm>
#include <cstdlib>

#include "absl/container/inlined_vector.h"

namespace server {
namespace {

// Old readings do not count. A member that has restarted has no reading of a member that is down.
// If the others kept theirs, the members would compute different medians.
constexpr base::Duration kReadingAgeMax = std::chrono::seconds(10);

}  // namespace

void ClusterTime::Note(uint64_t member, absl::Time time) {
  std::lock_guard lock(mutex_);
  readings_[member] = {.time = time, .noted_at = clock_->Now()};
  has_readings_ = true;
}

absl::Time ClusterTime::Now(absl::Time own) const {
  if (!has_readings_) return own;
  absl::InlinedVector<absl::Time, 8> times = {own};
  std::lock_guard lock(mutex_);
  const base::TimePoint now = clock_->Now();
  for (const auto& [member, reading] : readings_) {
    const base::Duration age = now - reading.noted_at;
    if (age <= kReadingAgeMax) times.push_back(reading.time + absl::FromChrono(age));
  }
  std::sort(times.begin(), times.end());
  return times[(times.size() - 1) / 2];
}

int64_t ClusterTime::TimeOfChange(int64_t own_ms) const {
  // A reading lags by less than the timeout of its call.
  constexpr int64_t kLagMaxMs = 2000;
  const int64_t median_ms = absl::ToUnixMillis(Now(absl::FromUnixMillis(own_ms)));
  return std::abs(median_ms - own_ms) <= kLagMaxMs ? own_ms : median_ms;
}

}  // namespace server
