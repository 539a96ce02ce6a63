// SPDX-License-Identifier: Apache-2.0

#include "base/thread_pool.h"

#include <atomic>
#include <filesystem>
#include <fstream>
#include <latch>
#include <memory>
#include <string>
#include <thread>

#include "gtest/gtest.h"

namespace base {
namespace {

int ThreadsNamed(const std::string& name) {
  int count = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string own;
    std::getline(std::ifstream(task.path() / "comm"), own);
    count += own == name ? 1 : 0;
  }
  return count;
}

TEST(ThreadPoolTest, HasThreadsOnlyWhileItHasJobs) {
  ThreadPool pool("elastic", 3, 10, std::chrono::milliseconds(1));
  for (int round = 0; round < 3; ++round) {
    while (ThreadsNamed("elastic") > 0) std::this_thread::yield();
    const auto running = std::make_shared<std::latch>(3);
    const auto go_on = std::make_shared<std::latch>(1);
    for (int i = 0; i < 3; ++i) {
      ASSERT_TRUE(pool.Post([=] {
        running->count_down();
        go_on->wait();
      }));
    }
    running->wait();
    ASSERT_TRUE(pool.Post([] {}));
    EXPECT_EQ(ThreadsNamed("elastic"), 3);
    go_on->count_down();
  }
}

TEST(ThreadPoolTest, LosesNoJobToAThreadThatEnds) {
  std::atomic<int> done = 0;
  ThreadPool pool("brief", 2, 10, std::chrono::microseconds(20));
  for (int i = 0; i < 2000; ++i) {
    ASSERT_TRUE(pool.Post([&] { ++done; }));
    while (done <= i) std::this_thread::yield();
    // The pauses end before, at and after the end of the thread.
    for (int pause = 0; pause < i % 400; ++pause) std::this_thread::yield();
  }
  ASSERT_TRUE(pool.Post([&] { ++done; }));
  pool.Stop();
  EXPECT_EQ(done, 2001);
  EXPECT_FALSE(pool.Post([] {}));
}

}  // namespace
}  // namespace base
