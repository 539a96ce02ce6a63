// SPDX-License-Identifier: Apache-2.0
//
// What backups, restores and hashes do with values that are stored apart.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "gtest/gtest.h"
#include "store/engine/memory_engine.h"
#include "store/format/state_format.h"
#include "tests/unit/store/machine_driver.h"
#include "tests/unit/store/restored_state.h"

namespace store {
namespace {

class LargeValuesTest : public testing::Test {
 protected:
  // The same history in each format. Revision 2 has the only version of the key "first".
  static void Fill(MachineDriver& driver, base::Format format) {
    const raft::ApplyItem raise = driver.Item(EncodeFormat(format), raft::EntryKind::kFormat);
    std::vector<raft::ApplyResult> results;
    driver->Apply({&raise, 1}, &results);
    ASSERT_TRUE(driver.Put("first", std::string(4096, 'f')).ok());
    base::Random random(1);
    for (int i = 0; i < 400; ++i) {
      const std::string key = absl::StrCat("key", random.Below(8));
      ASSERT_TRUE(driver.Put(key, std::string(random.Below(3000), static_cast<char>(i))).ok());
      if (random.Chance(0.03)) driver.Delete(key);
    }
  }

  static std::map<std::string, std::string> RawRecords(const Reader& state, Family family) {
    std::map<std::string, std::string> records;
    const std::unique_ptr<Cursor> cursor = state.NewCursor(family, {});
    for (cursor->Seek({}); cursor->Valid(); cursor->Next())
      records.emplace(cursor->key(), cursor->value());
    return records;
  }

  LargeValuesTest() { Fill(newest_, base::kNewestFormat); }

  MachineDriver newest_;
};

TEST_F(LargeValuesTest, TheHashIsTheSameInEachFormat) {
  for (const base::Format format : {kFormatOfValuesApart - 1, kFormatOfValueChecksums - 1}) {
    MachineDriver older;
    Fill(older, format);
    for (const int64_t revision : {0, 2, 200}) {
      EXPECT_EQ(older->HashKv(revision).value().hash, newest_->HashKv(revision).value().hash);
    }
  }
}

TEST_F(LargeValuesTest, TheHashAndThePlanOfABackupReadNone) {
  ASSERT_TRUE(newest_.Compact(200).ok());
  newest_.disk()->DamageKey(Family::kValue, RevisionKey({2, 0}));
  EXPECT_TRUE(newest_->HashKv(0).ok());
  const auto backup = newest_->PlanEtcdSnapshot("3.7.0");
  ASSERT_TRUE(backup.ok()) << backup.status();
  EXPECT_TRUE(absl::IsDataLoss((*backup)->Write([](std::string_view) { return true; })));
}

TEST_F(LargeValuesTest, ARestoreWritesTheRecordsOfApplyToTheByte) {
  MemoryEngine restored(std::make_shared<MemoryDisk>());
  ASSERT_TRUE(
      RestoreInto(*newest_.operator->(), testing::TempDir() + "/large.db", {}, &restored).ok());
  const std::unique_ptr<Engine> applied = newest_.CopyOfState();
  for (const Family family : {Family::kDatum, Family::kDeleted, Family::kRevision,
                              Family::kPresence, Family::kValue, Family::kReplaced}) {
    EXPECT_TRUE(RawRecords(restored, family) == RawRecords(*applied, family)) << FamilyName(family);
  }
}

}  // namespace
}  // namespace store
