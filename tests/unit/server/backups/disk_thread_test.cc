// SPDX-License-Identifier: Apache-2.0

#include "server/backups/disk_thread.h"

#include <future>
#include <memory>

#include "gtest/gtest.h"

namespace server {
namespace {

constexpr base::Duration kLong = std::chrono::hours(1);

TEST(DiskThreadTest, NobodyWaitsForAJobThatHangs) {
  std::promise<void> disk_answers;
  const auto cleaned = std::make_shared<std::promise<void>>();
  {
    DiskThread thread("/backups");
    const auto fails = [] { return absl::InternalError("full"); };
    EXPECT_EQ(thread.Run(kLong, fails), fails());
    const auto hangs = [answer = disk_answers.get_future().share()] {
      answer.wait();
      return absl::OkStatus();
    };
    const absl::Status hung = absl::DeadlineExceededError("the disk of /backups does not answer");
    EXPECT_EQ(thread.Run(base::Duration::zero(), hangs), hung);
    EXPECT_EQ(thread.Run(kLong, fails), hung);
    thread.Stop(base::Duration::zero(), [cleaned] { cleaned->set_value(); });
    EXPECT_TRUE(absl::IsCancelled(thread.Run(kLong, fails)));
  }
  disk_answers.set_value();
  cleaned->get_future().get();
}

}  // namespace
}  // namespace server
