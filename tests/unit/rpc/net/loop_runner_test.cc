// SPDX-License-Identifier: Apache-2.0

#include "rpc/net/loop_runner.h"

#include <atomic>
#include <future>

#include "gtest/gtest.h"
#include "tests/unit/rpc/moved_clock.h"

namespace rpc {
namespace {

class LoopRunnerTest : public testing::Test {
 protected:
  MovedClock clock_;
  Loop loop_{"test", &clock_};
  LoopRunner runner_{&loop_};
};

TEST_F(LoopRunnerTest, NoWakeIsLost) {
  std::atomic<int> offered = 0;
  std::atomic<int> seen = 0;
  runner_.Start([&] {
    EXPECT_TRUE(loop_.IsCurrentThread());
    seen = offered.load();
    return base::kForever;
  });
  for (int i = 1; i <= 1000; ++i) {
    offered = i;
    runner_.Wake();
    loop_.RunAndWait([&] { EXPECT_EQ(seen, i); });
  }
  runner_.Stop();
}

TEST_F(LoopRunnerTest, RunsWhenDueUntilItIsStopped) {
  int runs = 0;
  std::promise<void> repeated;
  runner_.Start([&] {
    if (++runs == 3) repeated.set_value();
    return clock_.Now();
  });
  repeated.get_future().wait();
  runner_.Stop();
  const int runs_at_stop = runs;
  runner_.Wake();
  loop_.RunAndWait([] {});
  EXPECT_EQ(runs, runs_at_stop);
}

}  // namespace
}  // namespace rpc
