// SPDX-License-Identifier: Apache-2.0

#include "tests/bench/report.h"

#include <sys/resource.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "absl/strings/str_join.h"

namespace bench {

Clock::duration InSeconds(double seconds) {
  return std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
}

void Report::CountInSecond(Clock::duration since_begin) {
  const auto second = static_cast<size_t>(since_begin / std::chrono::seconds(1));
  calls_by_second.resize(std::max(calls_by_second.size(), second + 1));
  longest_us_by_second.resize(calls_by_second.size());
  ++calls_by_second[second];
  longest_us_by_second[second] = std::max(longest_us_by_second[second], latencies_us.back());
}

void Report::Print(const std::string& workload) const {
  std::vector<uint32_t> sorted = latencies_us;
  std::sort(sorted.begin(), sorted.end());
  const auto quantile = [&sorted](double q) -> uint32_t {
    if (sorted.empty()) return 0;
    return sorted[static_cast<size_t>(q * static_cast<double>(sorted.size() - 1))];
  };
  std::printf(
      "{\"workload\": \"%s\", \"calls\": %lu, \"all_calls\": %lu, \"failed\": %lu, "
      "\"last_failure\": %d, "
      "\"empty\": %lu, \"seconds\": %.3f, \"throughput\": %.1f, \"p50_us\": %u, \"p99_us\": %u, "
      "\"p999_us\": %u, \"max_us\": %u, \"client_cpu_seconds\": %.3f, "
      "\"longest_us_by_second\": [%s], \"calls_by_second\": [%s]}\n",
      workload.c_str(), good, all, failed, last_failure, empty, seconds,
      static_cast<double>(good) / std::max(seconds, 1e-9), quantile(0.5), quantile(0.99),
      quantile(0.999), quantile(1.0), client_cpu_seconds,
      absl::StrJoin(longest_us_by_second, ",").c_str(),
      absl::StrJoin(calls_by_second, ",").c_str());
}

double CpuSeconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) * 1e-6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

Window::Window(double warmup_seconds, double seconds)
    : begin_(Clock::now() + InSeconds(warmup_seconds)), end_(begin_ + InSeconds(seconds)) {}

void Window::Tick() {
  const Clock::time_point now = Clock::now();
  if (now >= begin_ && !std::exchange(begun_, true)) cpu_before_ = CpuSeconds();
  if (now <= end_) cpu_after_ = CpuSeconds();
}

void Window::Finish(Report* report) const {
  report->seconds = std::chrono::duration<double>(end_ - begin_).count();
  report->client_cpu_seconds = cpu_after_ - cpu_before_;
}

}  // namespace bench
