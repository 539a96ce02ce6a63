// SPDX-License-Identifier: Apache-2.0
//
// lag.h: how long the oldest applied entry has waited for the archive.
//
// Threads: one at a time.

#pragma once

#include <cstdint>
#include <deque>

#include "base/time.h"

namespace server::archive {

class Lag {
 public:
  // An entry counts from the first call that has it in `applied`.
  base::Duration Update(uint64_t applied, uint64_t archived, base::TimePoint now) {
    if (waiting_.size() == kSamplesMax) {
      waiting_.back().index = applied;
    } else if (waiting_.empty() || waiting_.back().index < applied) {
      waiting_.push_back({applied, now});
    }
    while (!waiting_.empty() && waiting_.front().index <= archived) waiting_.pop_front();
    return waiting_.empty() ? base::Duration::zero() : now - waiting_.front().seen_at;
  }

 private:
  static constexpr size_t kSamplesMax = 10'000;

  struct Sample {
    uint64_t index = 0;
    base::TimePoint seen_at;
  };
  std::deque<Sample> waiting_;
};

}  // namespace server::archive
