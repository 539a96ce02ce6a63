// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/slow_calls.h"

#include "gtest/gtest.h"

namespace server {
namespace {

using std::chrono::milliseconds;

constexpr base::TimePoint kBegan{std::chrono::hours(1)};

base::TimePoint After(int ms) { return kBegan + milliseconds(ms); }

class SlowCallsTest : public testing::Test {
 protected:
  std::string Line() const {
    return calls_.LineOf(
        {method_, "10.0.0.7:5", absl::StatusCode::kOk, kBegan, After(412), 96, 28});
  }
  // All entries up to `last` pass all stages. Each stage takes `ms` milliseconds.
  void Pass(uint64_t last, int ms) {
    for (int stage = 0; stage < WriteStages::kStages; ++stage) {
      stages_.Passed(static_cast<WriteStages::Stage>(stage), raft::Index(last),
                     After(ms * (stage + 1)));
    }
  }

  const std::string method_ = "/etcdserverpb.KV/Put";
  const std::string common_ =
      "slow request stats method=/etcdserverpb.KV/Put client=10.0.0.7:5 status=OK duration_ms=412 "
      "request_bytes=96 response_bytes=28";
  WriteStages stages_;
  SlowCalls calls_{milliseconds(300), &stages_};
};

TEST_F(SlowCallsTest, HasTheStagesOfAWrite) {
  Pass(7, 10);
  Pass(9, 100);
  Pass(12, 1000);
  const SlowCalls::Delivery delivery(raft::Index(8), kBegan);
  EXPECT_EQ(Line(), common_ + " queue_ms=100 log_ms=100 quorum_ms=100 apply_ms=100 rest_ms=12");
}

TEST_F(SlowCallsTest, HasTheStagesOfARead) {
  const SlowCalls::Delivery delivery(After(2), After(400));
  EXPECT_EQ(Line(), common_ + " confirm_ms=398 read_ms=12");
}

TEST_F(SlowCallsTest, OtherCallsHaveNoStages) {
  { const SlowCalls::Delivery delivery(After(2), After(400)); }
  EXPECT_EQ(Line(), common_);
  const SlowCalls::Delivery delivery(raft::Index(8), kBegan);
  EXPECT_EQ(Line(), common_) << "entry 8 has no recorded times";
}

// A new entry can have the same index as an entry that was truncated from the log.
TEST_F(SlowCallsTest, UsesTheTimesOfTheNewestEntryWithAnIndex) {
  Pass(9, 10);
  Pass(8, 100);
  const SlowCalls::Delivery delivery(raft::Index(8), kBegan);
  EXPECT_EQ(Line(), common_ + " queue_ms=100 log_ms=100 quorum_ms=100 apply_ms=100 rest_ms=12");
}

TEST_F(SlowCallsTest, ForgetsOldBatches) {
  for (uint64_t last = 1; last <= 5000; ++last) Pass(last, 1);
  const SlowCalls::Delivery old(raft::Index(800), kBegan);
  EXPECT_EQ(Line(), common_);
  const SlowCalls::Delivery recent(raft::Index(1000), kBegan);
  EXPECT_NE(Line(), common_);
}

}  // namespace
}  // namespace server
