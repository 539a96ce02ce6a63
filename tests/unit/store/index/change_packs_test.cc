// SPDX-License-Identifier: Apache-2.0

#include "store/index/change_packs.h"

#include <string>

#include "base/random.h"
#include "gtest/gtest.h"
#include "store/engine/memory_engine.h"
#include "store/format/keys.h"

namespace store {
namespace {

constexpr Family kFamily = Family::kRevision;

std::string Read(std::unique_ptr<Cursor> cursor, std::string_view from) {
  std::string records;
  for (cursor->Seek(from); cursor->Valid(); cursor->Next()) {
    records.append(cursor->key()).append(cursor->value());
  }
  EXPECT_TRUE(cursor->status().ok());
  return records;
}

class ChangePacksTest : public ::testing::Test {
 protected:
  // Writes one batch to both engines. Returns the number of records after packing.
  size_t Write(uint64_t count, double chance_of_same_revision = 0, size_t padding = 0) {
    Arena arena;
    std::vector<WriteOperation> changes;
    for (; count > 0; --count) {
      last_ = random_.Chance(chance_of_same_revision) ? Revision{last_.main, last_.sub + 1}
                                                      : Revision{last_.main + 1, 0};
      const std::string value = std::to_string(random_.Next()) + std::string(padding, ' ');
      changes.push_back({kFamily, false, arena.Copy(RevisionKey(last_)), arena.Copy(value)});
    }
    std::vector<WriteOperation> records;
    PackChanges(changes, &arena, &records);
    plain_.Write(changes);
    packed_.Write(records);
    return records.size();
  }

  base::Random random_{1};
  Revision last_;
  MemoryEngine plain_{std::make_shared<MemoryDisk>()};
  MemoryEngine packed_{std::make_shared<MemoryDisk>()};
};

TEST_F(ChangePacksTest, OnlyWholeGroupsOfSmallChangesArePacked) {
  EXPECT_EQ(Write(15 + 32 + 3), 15u + 2 + 3);
  EXPECT_EQ(Write(64, 0, /*padding=*/1024), 64u);
}

TEST_F(ChangePacksTest, ReadersSeeTheSameAsWithoutPacks) {
  for (int batch = 0; batch < 60; ++batch) Write(random_.Below(80), 0.03);
  ASSERT_LT(packed_.EstimateRecords(kFamily), plain_.EstimateRecords(kFamily) * 3 / 4);
  EXPECT_EQ(Read(NewUnpackingCursor(packed_, kFamily, ""), ""),
            Read(plain_.NewCursor(kFamily, ""), ""));
  for (int64_t main = 0; main < last_.main + 20; ++main) {
    for (const int32_t sub : {0, 1, 2}) {
      const std::string key = RevisionKey({main, sub});
      std::string found, expected;
      ASSERT_EQ(GetUnpacked(packed_, kFamily, key, [&](auto value) { found = value; }),
                plain_.Get(kFamily, key, [&](auto value) { expected = value; }));
      ASSERT_EQ(found, expected);
      const std::string end =
          RevisionKey({main + 1 + static_cast<int64_t>(random_.Below(40)), sub});
      ASSERT_EQ(Read(NewUnpackingCursor(packed_, kFamily, end), key),
                Read(plain_.NewCursor(kFamily, end), key));
    }
  }
}

TEST_F(ChangePacksTest, AnInvalidPackIsDamage) {
  const std::string key = RevisionKey({31, 0}) + "p";
  for (const std::string& value :
       {std::string(63, '\0'), std::string(65, '\0'), std::string(64, '\xff')}) {
    const WriteOperation pack{kFamily, false, key, value};
    packed_.Write({&pack, 1});
    const auto found = GetUnpacked(packed_, kFamily, RevisionKey({20, 0}), [](auto) { FAIL(); });
    EXPECT_TRUE(absl::IsDataLoss(found.status()));
    const auto cursor = NewUnpackingCursor(packed_, kFamily, "");
    cursor->Seek("");
    EXPECT_FALSE(cursor->Valid());
    EXPECT_TRUE(absl::IsDataLoss(cursor->status()));
  }
}

}  // namespace
}  // namespace store
