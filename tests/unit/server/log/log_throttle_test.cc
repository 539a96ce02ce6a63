// SPDX-License-Identifier: Apache-2.0

#include "server/log/log_throttle.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace server {
namespace {

TEST(LogThrottleTest, EachPlaceHasABurstAndThenARate) {
  LogThrottle throttle;
  base::TimePoint now;
  const auto admitted = [&](const char* place, size_t bytes) {
    int lines = 0;
    for (int i = 0; i < 1000; ++i) lines += throttle.Admits(place, bytes, now) ? 1 : 0;
    return lines;
  };
  EXPECT_EQ(admitted("short", 100), 200);
  EXPECT_EQ(admitted("long", 9 << 10), 20);
  now += std::chrono::seconds(1);
  EXPECT_EQ(admitted("short", 100), 10);
  EXPECT_THAT(throttle.TakeLeftOut(),
              testing::ElementsAre(testing::Pair("long", 980), testing::Pair("short", 1790)));
  EXPECT_FALSE(throttle.has_left_out());
  now += std::chrono::hours(1);
  EXPECT_EQ(admitted("short", 100), 200);
}

}  // namespace
}  // namespace server
