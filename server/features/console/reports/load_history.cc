// SPDX-License-Identifier: Apache-2.0

#include "server/features/console/reports/load_history.h"

#include <numeric>
#include <utility>

#include "glog/logging.h"

namespace server {
namespace {

// Interpolates within a bucket, as Prometheus does. Values above all bounds count as the last one.
double QuantileMs(double quantile, const std::vector<uint64_t>& bounds,
                  const std::vector<uint64_t>& counts) {
  constexpr double kNanosecondsPerMs = 1e6;
  double rank = quantile * std::accumulate(counts.begin(), counts.end(), 0.0);
  if (rank == 0) return 0;
  double lower = 0;
  for (size_t i = 0; i < bounds.size(); ++i) {
    const auto upper = static_cast<double>(bounds[i]);
    const auto count = static_cast<double>(counts[i]);
    if (rank <= count) return (lower + (upper - lower) * rank / count) / kNanosecondsPerMs;
    rank -= count;
    lower = upper;
  }
  return lower / kNanosecondsPerMs;
}

}  // namespace

uint64_t LoadHistory::Followed::TakeNew(std::vector<uint64_t>* counts) {
  const std::vector<uint64_t> before = std::exchange(seen, histogram->Read().counts);
  uint64_t calls = 0;
  for (size_t i = 0; i < seen.size(); ++i) {
    (*counts)[i] += seen[i] - before[i];
    calls += seen[i] - before[i];
  }
  return calls;
}

LoadHistory::LoadHistory(const base::Histogram* reads, const base::Histogram* writes,
                         base::TimePoint now)
    : reads_{reads}, writes_{writes}, sampled_at_(now) {
  CHECK(reads->bounds() == writes->bounds());
}

void LoadHistory::Sample(base::TimePoint now) {
  const base::Duration passed = now - sampled_at_;
  if (passed < kInterval) return;
  sampled_at_ = now;
  // Not kInterval, because the process may have been paused.
  const double seconds = std::chrono::duration<double>(passed).count();
  const std::vector<uint64_t>& bounds = reads_.histogram->bounds();
  std::vector<uint64_t> counts(bounds.size() + 1);
  LoadSample sample = {.ended_at = now};
  sample.reads_per_second = static_cast<double>(reads_.TakeNew(&counts)) / seconds;
  sample.writes_per_second = static_cast<double>(writes_.TakeNew(&counts)) / seconds;
  sample.p50_ms = QuantileMs(0.5, bounds, counts);
  sample.p99_ms = QuantileMs(0.99, bounds, counts);

  const std::lock_guard lock(mutex_);
  if (samples_.size() == kSamplesMax) samples_.pop_front();
  samples_.push_back(sample);
}

std::vector<LoadSample> LoadHistory::samples() const {
  const std::lock_guard lock(mutex_);
  return {samples_.begin(), samples_.end()};
}

}  // namespace server
