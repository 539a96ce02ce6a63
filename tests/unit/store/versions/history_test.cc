// SPDX-License-Identifier: Apache-2.0
//
// Tests reads whose view is older than the background work of a compaction.

#include <functional>
#include <memory>
#include <utility>

#include "gtest/gtest.h"
#include "tests/unit/store/forwarding_engine.h"
#include "tests/unit/store/machine_driver.h"

namespace store {
namespace {

TEST(HistoryTest, TheFirstTxnAfterACompactionReadsTheCompactRevision) {
  MachineDriver driver;
  ASSERT_TRUE(driver.Put("k", "old").ok());
  ASSERT_TRUE(driver.Put("x", "").ok());
  ASSERT_TRUE(driver.Put("k", "new").ok());
  ASSERT_TRUE(driver.Compact(3).ok());
  driver.FinishCompaction();
  etcdserverpb::InternalRaftRequest request;
  auto* const range = request.mutable_txn()->add_success()->mutable_request_range();
  range->set_key("k");
  range->set_revision(3);
  request.mutable_txn()->add_success()->mutable_request_put()->set_key("y");
  const auto response = driver.Answer<etcdserverpb::TxnResponse>(request);
  ASSERT_FALSE(driver->lost());
  EXPECT_EQ(response.responses(0).response_range().kvs(0).value(), "old");
}

TEST(HistoryTest, ALimitThatWasCountedAtTheCompactRevisionIsSet) {
  MachineDriver driver;
  ASSERT_TRUE(driver.Put("k", "old").ok());
  ASSERT_TRUE(driver.Put("x", "").ok());
  Limit limit;
  limit.set_name("all");
  limit.set_bytes_max(100);
  etcdserverpb::InternalRaftRequest request;
  *request.mutable_limit_set() = driver->CountFor(limit).value();
  ASSERT_TRUE(driver.Put("k", "longer").ok());
  ASSERT_TRUE(driver.Compact(3).ok());
  driver.FinishCompaction();
  ASSERT_TRUE(driver.Apply(request).status.ok());
  EXPECT_EQ(driver->limits().all().at(0).bytes(), 8);
}

TEST(HistoryTest, ACountOfTheNewestKeysIsNotRefusedWhenACompactionOvertakesIt) {
  MachineDriver driver;
  for (const char* key : {"a", "b", "c"}) ASSERT_TRUE(driver.Put(key, "").ok());
  std::function<void()> meanwhile;
  const auto interrupt = [&] {
    if (meanwhile) std::exchange(meanwhile, nullptr)();
  };
  ASSERT_TRUE(
      driver->Install(std::make_unique<InterruptedEngine>(driver.CopyOfState(), interrupt)).ok());
  etcdserverpb::RangeRequest request;
  request.set_key("a");
  request.set_range_end("z");
  request.set_limit(1);
  // From the first count on, keys are counted in the background.
  EXPECT_EQ(driver.Range(request).count(), 3);
  meanwhile = [&] {
    ASSERT_TRUE(driver.Put("d", "").ok());
    driver->CountStep();
    ASSERT_TRUE(driver.Compact(driver->revision()).ok());
    driver.FinishCompaction();
  };
  EXPECT_EQ(driver.Range(request).count(), 3);
  EXPECT_EQ(driver->dropped_to(), kNeverCompacted) << "the compaction waits for the reader";
  driver.FinishCompaction();
  EXPECT_EQ(driver->dropped_to(), 5);
}

}  // namespace
}  // namespace store
