// SPDX-License-Identifier: Apache-2.0

#include "server/auth/cluster_time.h"

#include "gtest/gtest.h"

namespace server {
namespace {

class ClusterTimeTest : public testing::Test, public base::Clock {
 protected:
  base::TimePoint Now() const override { return now_; }
  static absl::Time At(int seconds) { return absl::FromUnixSeconds(seconds); }

  base::TimePoint now_;
  ClusterTime time_{this};
};

TEST_F(ClusterTimeTest, OneWrongClockOfThreeDoesNotCount) {
  time_.Note(1, At(1000));
  time_.Note(2, At(1001));
  EXPECT_EQ(time_.Now(At(1600)), At(1001));
  EXPECT_EQ(time_.Now(At(400)), At(1000));
  time_.Note(2, At(1600));
  EXPECT_EQ(time_.Now(At(1001)), At(1001));
}

TEST_F(ClusterTimeTest, TwoMembersAgree) {
  ClusterTime other(this);
  time_.Note(2, At(1600));
  other.Note(1, At(1000));
  EXPECT_EQ(time_.Now(At(1000)), other.Now(At(1600)));
}

TEST_F(ClusterTimeTest, TheClockOfASilentMemberGoesOnAndIsThenForgotten) {
  time_.Note(1, At(1000));
  now_ += std::chrono::seconds(10);
  EXPECT_EQ(time_.Now(At(1610)), At(1010));
  now_ += std::chrono::seconds(1);
  EXPECT_EQ(time_.Now(At(1611)), At(1611));
}

}  // namespace
}  // namespace server
