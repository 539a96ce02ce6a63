// SPDX-License-Identifier: Apache-2.0
//
// report.h: what a load has measured, and when it measures.

#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace bench {

using Clock = std::chrono::steady_clock;

Clock::duration InSeconds(double seconds);

struct Report {
  // Calls, or events, that succeeded in the measured time.
  uint64_t good = 0;
  // All calls or events, also those that failed or came before the measured time.
  uint64_t all = 0;
  uint64_t failed = 0;
  int last_failure = 0;
  // Reads that found no value.
  uint64_t empty = 0;
  std::vector<uint32_t> latencies_us;
  // For each second of the measured time: the longest call that ended in it, and the calls.
  std::vector<uint32_t> longest_us_by_second;
  std::vector<uint32_t> calls_by_second;
  double seconds = 0;
  double client_cpu_seconds = 0;

  void AddLatency(Clock::duration waited) {
    latencies_us.push_back(static_cast<uint32_t>(
        std::chrono::duration_cast<std::chrono::microseconds>(waited).count()));
  }
  // Counts the last latency for the second in which its call ended.
  void CountInSecond(Clock::duration since_begin);
  // Prints one line of JSON.
  void Print(const std::string& workload) const;
};

// The CPU time of this process.
double CpuSeconds();

// A warm-up, and then the measured time.
class Window {
 public:
  Window(double warmup_seconds, double seconds);
  Clock::time_point begin() const { return begin_; }
  Clock::time_point end() const { return end_; }
  bool Contains(Clock::time_point time) const { return time >= begin_ && time <= end_; }
  // Call it often. Notes the CPU time at the beginning and at the end.
  void Tick();
  // Fills in the times.
  void Finish(Report* report) const;

 private:
  Clock::time_point begin_;
  Clock::time_point end_;
  bool begun_ = false;
  double cpu_before_ = 0;
  double cpu_after_ = 0;
};

}  // namespace bench
