// SPDX-License-Identifier: Apache-2.0
//
// Tests the background work on the index when it meets damage.

#include "store/index/late_index.h"

#include <memory>

#include "gtest/gtest.h"
#include "store/kv/change_writer.h"
#include "tests/unit/store/machine_driver.h"

namespace store {
namespace {

TEST(LateIndexDamageTest, KeysThatADamagedEngineDidNotTakeStayReadable) {
  const auto disk = std::make_shared<MemoryDisk>();
  AppliedRecord numbers;
  const auto index = LateIndex::Open(std::make_unique<MemoryEngine>(disk), 1, {}).value();
  PendingWrites pending(index.get());
  ChangeWriter writer(&pending, &numbers);
  writer.Begin();
  ASSERT_TRUE(writer.Put("k", "v", 0, Prior()).ok());
  index->UpdateCache(pending.operations());
  index->Write(pending.operations());
  disk->DamageWrites();
  index->Settle();
  ASSERT_FALSE(index->damage().ok());
  EXPECT_TRUE(index->Get(Family::kDatum, "k", [](std::string_view) {}).value());
}

TEST(LateIndexDamageTest, DamageThatTheCountingMeetsMakesTheStateLost) {
  MachineDriver driver;
  ASSERT_TRUE(driver.Put("k", "v").ok());
  driver->Flush();
  etcdserverpb::RangeRequest request;
  request.set_key("a");
  request.set_range_end("z");
  request.set_count_only(true);
  EXPECT_EQ(driver.Range(request).count(), 1);
  driver.disk()->DamageKey(Family::kPresence, "k");
  EXPECT_FALSE(driver->CountStep());
  EXPECT_TRUE(driver->lost());
}

}  // namespace
}  // namespace store
