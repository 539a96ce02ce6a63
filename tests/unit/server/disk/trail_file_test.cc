// SPDX-License-Identifier: Apache-2.0

#include "server/disk/trail_file.h"

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>

#include "base/text_file.h"
#include "gtest/gtest.h"
#include "store/ancestry/ancestry.h"

namespace server {
namespace {

// Each term has two entries. The marks depend on `branch` from entry 20 on.
store::Trail TrailUpTo(uint64_t index, uint64_t branch = 0) {
  store::Trail trail;
  for (uint64_t first = 2; first <= index; first += 2)
    store::BeginTerm(first, first + (first < 20 ? 0 : branch), &trail);
  trail.set_index(index);
  return trail;
}

TEST(TrailTest, TrailsForkWhereTheirEntriesDiffer) {
  for (uint64_t a = 1; a < 30; ++a) {
    for (uint64_t b = 1; b < 30; ++b) {
      EXPECT_FALSE(store::HaveForked(TrailUpTo(a), TrailUpTo(b)));
      EXPECT_EQ(store::HaveForked(TrailUpTo(a), TrailUpTo(b, 1)), a >= 20 && b >= 20);
      EXPECT_EQ(store::HasAllOf(TrailUpTo(a), TrailUpTo(b, 1)), b <= a && b < 20);
    }
  }
}

TEST(TrailTest, ALaterTermAtAnEarlierIndexIsAForkWithoutMarks) {
  store::Trail earlier;
  earlier.set_term(1);
  earlier.set_index(5);
  store::Trail later;
  later.set_term(2);
  for (const uint64_t index : {4, 5, 6}) {
    later.set_index(index);
    EXPECT_EQ(store::HaveForked(earlier, later), index < 6);
    EXPECT_EQ(store::HaveForked(later, earlier), index < 6);
  }
}

TEST(TrailTest, ADroppedTermProvesNothing) {
  const store::Trail full = store::Shortened(TrailUpTo(1000));
  EXPECT_TRUE(store::HaveForked(TrailUpTo(1000), TrailUpTo(30, 1)));
  EXPECT_EQ(full.terms_size(), store::kAncestryItemsMax);
  for (const uint64_t index : {0, 1, 30}) {
    EXPECT_FALSE(store::HaveForked(full, TrailUpTo(index)));
    EXPECT_FALSE(store::HasAllOf(full, TrailUpTo(index)));
  }
}

TEST(TrailTest, AFileGivesTheLastTrailOrNone) {
  const std::string directory = testing::TempDir() + "/trail";
  const std::string path = directory + "/log/trail";
  std::filesystem::create_directories(directory + "/log");
  ASSERT_TRUE(WriteTrailFile(directory, TrailUpTo(30)).ok());
  const std::string bytes = base::ReadSmallFile(path, 4096).value();
  ASSERT_TRUE(WriteTrailFile(directory, TrailUpTo(5)).ok());
  EXPECT_EQ(ReadTrailFile(directory).SerializeAsString(), TrailUpTo(5).SerializeAsString());
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string changed = bytes;
    ++changed[i];
    for (const std::string& damaged : {changed, bytes.substr(0, i)}) {
      std::ofstream(path) << damaged;
      EXPECT_EQ(ReadTrailFile(directory).index(), 0) << i;
    }
  }
}

}  // namespace
}  // namespace server
