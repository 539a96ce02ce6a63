// SPDX-License-Identifier: Apache-2.0
//
// moved_clock.h: a clock that is ahead of the system clock. The test sets by how much.
//
// Threads: any.

#pragma once

#include <atomic>

#include "base/time.h"

namespace rpc {

class MovedClock final : public base::Clock {
 public:
  base::TimePoint Now() const override { return system_.Now() + ahead.load(); }
  std::atomic<base::Duration> ahead = base::Duration::zero();

 private:
  const base::SystemClock system_ = {};
};

}  // namespace rpc
