// SPDX-License-Identifier: Apache-2.0

#include "server/features/console/reports/load_history.h"

#include "gtest/gtest.h"

namespace server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class LoadHistoryTest : public testing::Test {
 protected:
  LoadSample SampleAfter(base::Duration time) {
    history_.Sample(now_ += time);
    return history_.samples().back();
  }

  base::TimePoint now_;
  // The bounds are 1, 2, 4 and 8 ms.
  base::Histogram reads_{milliseconds(1), 4};
  base::Histogram writes_{milliseconds(1), 4};
  LoadHistory history_{&reads_, &writes_, now_};
};

TEST_F(LoadHistoryTest, ASampleHasOnlyTheCallsOfItsInterval) {
  reads_.Add(milliseconds(2), 80);
  writes_.Add(milliseconds(7), 20);
  const LoadSample busy = SampleAfter(seconds(10));
  EXPECT_EQ(busy.ended_at, now_);
  EXPECT_DOUBLE_EQ(busy.reads_per_second, 8);
  EXPECT_DOUBLE_EQ(busy.writes_per_second, 2);
  EXPECT_DOUBLE_EQ(busy.p50_ms, 1 + 50.0 / 80);
  EXPECT_DOUBLE_EQ(busy.p99_ms, 4 + 4 * 19.0 / 20);

  const LoadSample idle = SampleAfter(seconds(10));
  EXPECT_EQ(idle.reads_per_second, 0);
  EXPECT_EQ(idle.writes_per_second, 0);
  EXPECT_EQ(idle.p50_ms, 0);
  EXPECT_EQ(idle.p99_ms, 0);
}

TEST_F(LoadHistoryTest, CallsAboveAllBoundsCountAsTheLast) {
  writes_.Add(seconds(1));
  EXPECT_DOUBLE_EQ(SampleAfter(seconds(10)).p50_ms, 8);
}

TEST_F(LoadHistoryTest, APauseMakesNoPeak) {
  reads_.Add(milliseconds(1), 100);
  EXPECT_DOUBLE_EQ(SampleAfter(seconds(50)).reads_per_second, 2);
}

TEST_F(LoadHistoryTest, WaitsUntilASampleIsDue) {
  history_.Sample(now_ + seconds(3));
  EXPECT_TRUE(history_.samples().empty());
}

TEST_F(LoadHistoryTest, KeepsTheLastHour) {
  for (int i = 0; i < 400; ++i) SampleAfter(seconds(10));
  ASSERT_EQ(history_.samples().size(), 360u);
  EXPECT_EQ(history_.samples().front().ended_at, now_ - seconds(3590));
}

}  // namespace
}  // namespace server
