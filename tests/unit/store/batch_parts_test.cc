// SPDX-License-Identifier: Apache-2.0

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/unit/store/forwarding_engine.h"
#include "tests/unit/store/restored_state.h"
#include "tests/unit/store/text_commands.h"

namespace store {
namespace {

// Each write is durable at once, so each is a possible state after a crash.
class FlushingEngine final : public ForwardingEngine {
 public:
  FlushingEngine(const std::shared_ptr<MemoryDisk>& disk, const std::function<void()>* on_write)
      : ForwardingEngine(std::make_unique<MemoryEngine>(disk)), on_write_(*on_write) {}

  void Write(std::span<const WriteOperation> operations) override {
    ForwardingEngine::Write(operations);
    Flush();
    if (on_write_) on_write_();
  }

 private:
  const std::function<void()>& on_write_;
};

void Fill(KvMachine& machine) {
  ApplyText(machine, "lease_grant { ID: 1 TTL: 9 }");
  ApplyText(machine, "retention { set { rule { prefix: 'k1' versions: 3 } } }");
  ApplyText(machine, "limit_set { limit { name: 'all' bytes_max: 900000 } counted_at: 1 }");
  for (int i = 0; i < 40; ++i) {
    ApplyText(machine, absl::StrCat("put { key: 'k", i, "' lease: ", i % 2, " value: '",
                                    std::string(i % 7 == 0 ? 2000 : 5, 'v'), "' }"));
  }
  ApplyText(machine, "compaction { revision: 20 }");
  ApplyText(machine, "delete_range { key: 'k10' }");
}

class BatchPartsTest : public testing::TestWithParam<const char*> {
 protected:
  BatchPartsTest() {
    Fill(*whole_);
    Fill(*machine_);
    // Earlier entries of the batch go into the first part, some of them in packs.
    batch_.insert(batch_.end(), 32, "put { key: 'other' }");
    batch_.emplace_back(GetParam());
  }

  const KvMachineOptions options_ = {.index = {.recent_bytes = 1, .cache_bytes = 1 << 20},
                                     .part_bytes = 100};
  std::vector<std::string> batch_ = {"lease_grant { ID: 2 TTL: 9 }"};
  const std::shared_ptr<MemoryDisk> disk_ = std::make_shared<MemoryDisk>();
  std::function<void()> on_write_;
  const std::unique_ptr<KvMachine> whole_ = OpenRaised();
  const std::unique_ptr<KvMachine> machine_ = OpenRaised(
      base::kNewestFormat, std::make_unique<FlushingEngine>(disk_, &on_write_), options_);
};

TEST_P(BatchPartsTest, ReadersAndEachCrashSeeAllOfTheBatchOrNothing) {
  const std::string before = RecordsToRestore(*whole_).value();
  std::vector<std::string> crashes;
  on_write_ = [&] {
    crashes.push_back(disk_->Export());
    EXPECT_TRUE(RecordsToRestore(*machine_).value() == before);
  };
  ASSERT_TRUE(TryTexts(*whole_, batch_).ok() && TryTexts(*machine_, batch_).ok());
  const std::string after = RecordsToRestore(*whole_).value();
  EXPECT_TRUE(RecordsToRestore(*machine_).value() == after);
  ASSERT_GT(crashes.size(), 40U);
  for (const std::string& crash : crashes) {
    auto engine = std::make_unique<MemoryEngine>(MemoryDisk::Import(crash).value());
    const auto started = KvMachine::Open(std::move(engine), options_).value();
    if (&crash != &crashes.back()) {
      ASSERT_TRUE(RecordsToRestore(*started).value() == before);
      ASSERT_TRUE(TryTexts(*started, batch_).ok());
    }
    ASSERT_TRUE(RecordsToRestore(*started).value() == after);
    ASSERT_EQ(started->state_hash(), whole_->state_hash());
  }
}

TEST_P(BatchPartsTest, LeasesAndListenersLearnOfAllWrites) {
  const auto told_by = [&](KvMachine& machine) {
    std::map<Family, std::string> told;
    machine.set_on_commit([&](auto writes, const AppliedRecord& numbers) {
      EXPECT_EQ(numbers.revision, machine.revision());
      for (const WriteOperation& write : writes) {
        if (write.family != Family::kDeleted || !write.is_delete)
          told[write.family].append(write.key).append(write.value);
      }
    });
    EXPECT_TRUE(TryTexts(machine, batch_).ok());
    return told[Family::kLease] + told[Family::kDatum] + told[Family::kDeleted];
  };
  EXPECT_EQ(told_by(*machine_), told_by(*whole_));
}

INSTANTIATE_TEST_SUITE_P(Entries, BatchPartsTest,
                         testing::Values("delete_range { key: 'k' range_end: 'l' }",
                                         "lease_revoke { ID: 1 }", R"(
        apply_message: 'a message that is long enough to be stored only once'
        txn { success { request_put { key: 'k10' lease: 2 } }
              success { request_put { key: 'k14' ignore_value: true } }
              success { request_delete_range { key: 'k' range_end: '\0' } }
              success { request_put { key: 'k11' lease: 1 } } })"));

}  // namespace
}  // namespace store
