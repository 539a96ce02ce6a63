// SPDX-License-Identifier: Apache-2.0

#include "store/scrub.h"

#include <algorithm>
#include <chrono>
#include <memory>

#include "gtest/gtest.h"
#include "tests/unit/store/forwarding_engine.h"
#include "tests/unit/store/machine_driver.h"

namespace store {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr uint64_t kMebibyte = 1 << 20;

// Pretends to have files of 10 MiB.
class LargeEngine final : public ForwardingEngine {
 public:
  using ForwardingEngine::ForwardingEngine;

  absl::StatusOr<Scrubbed> ScrubStep(uint64_t bytes_max) override {
    EXPECT_LE(bytes_max, kMebibyte);
    if (!error.ok()) return error;
    const uint64_t bytes = std::min(bytes_max, kBytes - offset_);
    offset_ = (offset_ + bytes) % kBytes;
    return Scrubbed{bytes, offset_ == 0};
  }

  absl::Status error;

 private:
  static constexpr uint64_t kBytes = 10 * kMebibyte;
  uint64_t offset_ = 0;
};

class ScrubTest : public testing::Test {
 protected:
  ScrubTest() {
    auto engine = std::make_unique<LargeEngine>(MachineDriver().CopyOfState());
    engine_ = engine.get();
    machine_ = KvMachine::Open(std::move(engine), {}).value();
  }

  // Calls Step as the upkeep does. Returns the MiB that were read since the start.
  double Run(Scrub* scrub, base::Duration duration) {
    for (const base::TimePoint end = now_ + duration; now_ < end; now_ += milliseconds(50)) {
      while (scrub->Step(now_)) continue;
    }
    return static_cast<double>(scrub->counts().bytes) / kMebibyte;
  }

  base::TimePoint now_ = base::TimePoint() + seconds(1000);
  LargeEngine* engine_ = nullptr;
  std::unique_ptr<KvMachine> machine_;
};

TEST_F(ScrubTest, KeepsItsRateAndPausesBetweenPasses) {
  Scrub scrub({kMebibyte, seconds(60)}, machine_.get());
  EXPECT_NEAR(Run(&scrub, seconds(5)), 5, 0.1);
  EXPECT_EQ(scrub.counts().last_pass_ms, 0);
  EXPECT_EQ(Run(&scrub, seconds(64)), 10);
  EXPECT_GT(scrub.counts().last_pass_ms, 0);
  EXPECT_NEAR(Run(&scrub, seconds(3)), 12, 0.2);
}

TEST_F(ScrubTest, ReachesAHighRateInSmallSteps) {
  Scrub scrub({100 * kMebibyte, seconds(0)}, machine_.get());
  EXPECT_NEAR(Run(&scrub, seconds(10)), 1000, 20);
}

TEST_F(ScrubTest, MakesNoBurstAfterALongWait) {
  Scrub scrub({kMebibyte, seconds(60)}, machine_.get());
  Run(&scrub, seconds(1));
  now_ += seconds(100);
  EXPECT_LT(Run(&scrub, seconds(1)), 2.3);
}

TEST_F(ScrubTest, ARateOfZeroIsOff) {
  Scrub scrub({0, seconds(0)}, machine_.get());
  EXPECT_EQ(Run(&scrub, seconds(10)), 0);
}

TEST_F(ScrubTest, OnlyDamageMakesTheStateLost) {
  Scrub scrub({kMebibyte, seconds(1)}, machine_.get());
  engine_->error = absl::InternalError("too many open files");
  Run(&scrub, seconds(2));
  EXPECT_FALSE(machine_->lost());
  engine_->error = absl::DataLossError("a wrong checksum");
  Run(&scrub, seconds(2));
  EXPECT_TRUE(machine_->lost());
  EXPECT_EQ(scrub.counts().damages, 1U);
  EXPECT_EQ(scrub.counts().last_pass_ms, 0);
}

}  // namespace
}  // namespace store
