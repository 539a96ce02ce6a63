// SPDX-License-Identifier: Apache-2.0

#include "base/worker.h"

#include <future>
#include <optional>

#include "gtest/gtest.h"

namespace base {
namespace {

TEST(Worker, RepeatsUntilTheLastStep) {
  int steps = 0;
  Worker worker;
  worker.Repeat("test", [&]() -> std::optional<Duration> {
    if (++steps == 3) return std::nullopt;
    return Duration::zero();
  });
  worker.Join();
  EXPECT_EQ(steps, 3);
}

TEST(Worker, ItsEndInterruptsAPause) {
  int steps = 0;
  std::promise<void> began;
  {
    Worker worker;
    worker.Repeat("test", [&] {
      if (++steps == 1) began.set_value();
      return std::chrono::hours(1);
    });
    began.get_future().wait();
  }
  EXPECT_EQ(steps, 1);
}

}  // namespace
}  // namespace base
