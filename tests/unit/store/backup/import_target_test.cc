// SPDX-License-Identifier: Apache-2.0

#include "store/backup/import_target.h"

#include <map>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "store/engine/memory_engine.h"

namespace store {
namespace {

std::map<std::string, std::string> Records(const Reader& reader, Family family) {
  std::map<std::string, std::string> records;
  const std::unique_ptr<Cursor> cursor = reader.NewCursor(family, {});
  for (cursor->Seek({}); cursor->Valid(); cursor->Next())
    records.emplace(cursor->key(), cursor->value());
  return records;
}

TEST(ImportTargetTest, DefersOnlyKeysWithOneVersionAndWritesThemAll) {
  // More than is sorted in memory.
  constexpr int kKeys = 3'000;
  MemoryEngine engine(std::make_shared<MemoryDisk>());
  ImportTarget target(&engine, kKeys, testing::TempDir() + "/import_target_spool");
  const auto key_of = [](int i) { return absl::StrCat("key", i * 7 % kKeys); };
  for (int i = 0; i < kKeys; ++i) target.Expect(key_of(i));
  for (int i = 0; i < kKeys; i += 10) target.Expect(key_of(i));
  std::map<std::string, std::string> expected;
  for (int i = 0; i < kKeys; ++i) {
    const auto& [key, value] =
        *expected.emplace(key_of(i), std::string(4'000, 'v') + key_of(i)).first;
    const WriteOperation writes[] = {{Family::kDatum, false, key, value},
                                     {Family::kPresence, false, key, {}}};
    ASSERT_TRUE(target.Write(writes).ok());
    if (i % 10 == 0) {
      ASSERT_TRUE(target.Get(Family::kDatum, key, [](std::string_view) {}).value());
    }
  }
  EXPECT_LT(Records(engine, Family::kDatum).size(), kKeys / 5U);
  ASSERT_TRUE(target.Finish([](uint64_t) { return absl::OkStatus(); }).ok());
  EXPECT_TRUE(Records(engine, Family::kDatum) == expected);
  EXPECT_EQ(Records(engine, Family::kPresence).size(), expected.size());
}

}  // namespace
}  // namespace store
