// SPDX-License-Identifier: Apache-2.0

#include "base/worker.h"

#include <atomic>
#include <future>
#include <optional>
#include <thread>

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

// A lost call would leave the worker asleep, before its rest or in it.
TEST(Worker, AStepFollowsEachKeepAwake) {
  for (const Duration rest : {Duration(std::chrono::hours(1)), Worker::kUntilWoken}) {
    std::atomic<int> asked = 0;
    std::atomic<int> seen = 0;
    Worker worker(/*lull=*/Duration::zero());
    const auto step = [&] {
      seen = asked.load();
      return std::chrono::microseconds(1);
    };
    worker.Repeat("test", step, rest);
    while (asked < 2000) {
      ++asked;
      worker.KeepAwake();
      while (seen < asked) std::this_thread::yield();
    }
    EXPECT_EQ(seen, 2000);
  }
}

TEST(Worker, ItsThreadEndsAfterALull) {
  struct AtThreadEnd {
    ~AtThreadEnd() { ended->set_value(); }
    std::promise<void>* ended;
  };
  int steps = 0;
  std::promise<void> ended;
  Worker worker(/*lull=*/std::chrono::milliseconds(3));
  const auto step = [&] {
    thread_local const AtThreadEnd kNotice{&ended};
    ++steps;
    return std::chrono::milliseconds(1);
  };
  worker.Repeat("test", step, Worker::kUntilWoken);
  ended.get_future().wait();
  EXPECT_EQ(steps, 4);
}

}  // namespace
}  // namespace base
