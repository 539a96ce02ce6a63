// SPDX-License-Identifier: Apache-2.0

#include "rpc/http/http2_limits.h"

#include "gtest/gtest.h"

namespace rpc {
namespace {

using std::chrono::seconds;

constexpr base::TimePoint kStart = base::TimePoint(std::chrono::hours(9));

TEST(Http2LimitsTest, TheThirdEarlyPingIsTooMany) {
  Http2Limits limits(seconds(5), /*pings_without_calls=*/false);
  EXPECT_TRUE(limits.AddPing(kStart, true));
  EXPECT_TRUE(limits.AddPing(kStart + seconds(5), true)) << "this ping is not early";
  EXPECT_TRUE(limits.AddPing(kStart + seconds(6), true));
  EXPECT_TRUE(limits.AddPing(kStart + seconds(7), true));
  EXPECT_FALSE(limits.AddPing(kStart + seconds(8), true));
}

TEST(Http2LimitsTest, AnAnswerResetsTheCountOfPings) {
  Http2Limits limits(seconds(5), false);
  for (int i = 0; i < 100; ++i) {
    EXPECT_TRUE(limits.AddPing(kStart, true));
    if (i % 2 == 0) limits.AnswerSent();
  }
}

TEST(Http2LimitsTest, WithoutCallsPingsMustBeRare) {
  Http2Limits strict(seconds(5), false);
  Http2Limits lenient(seconds(5), true);
  bool allowed = true;
  for (int i = 0; i < 10; ++i) {
    allowed = allowed && strict.AddPing(kStart + i * seconds(60), false);
    EXPECT_TRUE(lenient.AddPing(kStart + i * seconds(60), false));
  }
  EXPECT_FALSE(allowed);
}

TEST(Http2LimitsTest, CountsEachKindInEachMinute) {
  Http2Limits limits(seconds(5), false);
  const auto allowed = [&](bool (Http2Limits::*add)(base::TimePoint), base::TimePoint now) {
    int count = 0;
    while (count < 10'000 && (limits.*add)(now)) ++count;
    return count;
  };
  EXPECT_EQ(allowed(&Http2Limits::AddReset, kStart), 400);
  EXPECT_EQ(allowed(&Http2Limits::AddSettings, kStart), 100);
  EXPECT_EQ(allowed(&Http2Limits::AddEmptyData, kStart), 1000);
  EXPECT_EQ(allowed(&Http2Limits::AddReset, kStart + seconds(59)), 0);
  EXPECT_EQ(allowed(&Http2Limits::AddReset, kStart + seconds(60)), 400);
}

TEST(Http2LimitsTest, MostBytesMustBeContentAfterTheFirstMegabytes) {
  Http2Limits limits(seconds(5), false);
  EXPECT_TRUE(limits.AddBytes(kStart, 8 << 20, 0));
  EXPECT_FALSE(limits.AddBytes(kStart, 8, 0));
  EXPECT_TRUE(limits.AddBytes(kStart, 8, 2))
      << "later content counts too, so the share of content is high enough again";
}

}  // namespace
}  // namespace rpc
