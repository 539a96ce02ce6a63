// SPDX-License-Identifier: Apache-2.0

#include <chrono>

#include "base/job_pace.h"
#include "base/progress.h"
#include "gtest/gtest.h"

namespace base {
namespace {

using std::chrono::milliseconds;

class JobPaceTest : public testing::Test {
 protected:
  void Calls(int count, Duration duration) {
    while (count-- > 0) pace_.NoteCall(duration);
  }

  // The rest for 1 ms of work, after 5 s in which so many of 100 calls took `duration`.
  Duration RestWith(int count, Duration duration) {
    Duration rest{};
    for (int window = 0; window < 50; ++window) {
      Calls(100 - count, milliseconds(1));
      Calls(count, duration);
      rest = pace_.RestAfter(milliseconds(1), now_ += milliseconds(100));
    }
    return rest;
  }

  JobPace pace_;
  TimePoint now_;
};

TEST_F(JobPaceTest, AJobRestsOnlyWhileTheP99HasDoubled) {
  Calls(1000, milliseconds(10));
  pace_.BeginJob(now_);
  EXPECT_EQ(RestWith(100, milliseconds(19)), milliseconds(0));
  EXPECT_EQ(RestWith(1, milliseconds(500)), milliseconds(0));
  EXPECT_EQ(RestWith(2, milliseconds(26)), milliseconds(3));
  EXPECT_EQ(RestWith(0, {}), milliseconds(0));
}

TEST_F(JobPaceTest, CallsDuringAJobDoNotBecomeUsual) {
  Calls(100, milliseconds(10));
  pace_.BeginJob(now_);
  Calls(1000, milliseconds(50));
  pace_.BeginJob(now_);
  pace_.EndJob();
  pace_.EndJob();
  pace_.BeginJob(now_);
  EXPECT_EQ(RestWith(100, milliseconds(50)), milliseconds(3));
}

TEST_F(JobPaceTest, WithoutUsualCallsAJobNeverRests) {
  pace_.BeginJob(now_);
  EXPECT_EQ(RestWith(100, milliseconds(500)), milliseconds(0));
}

TEST(SecondsLeftTest, FollowsTheSpeedSoFar) {
  EXPECT_EQ(SecondsLeft(std::chrono::seconds(10), ShareOf(1, 4)), 30);
  EXPECT_EQ(SecondsLeft(std::chrono::seconds(10), ShareOf(5, 4)), 0);
}

}  // namespace
}  // namespace base
