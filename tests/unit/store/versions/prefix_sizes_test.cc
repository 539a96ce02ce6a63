// SPDX-License-Identifier: Apache-2.0

#include "store/versions/prefix_sizes.h"

#include <set>

#include "gtest/gtest.h"
#include "store/engine/memory_engine.h"

namespace store {
namespace {

TEST(PrefixSizesTest, APrefixHasUpToTwoSegments) {
  EXPECT_EQ(PrefixOf("/registry/pods/default/a"), "/registry/pods/");
  EXPECT_EQ(PrefixOf("/registry/pods/"), "/registry/pods/");
  EXPECT_EQ(PrefixOf("/registry/a"), "/registry/");
  EXPECT_EQ(PrefixOf("app/db/host"), "app/db/");
  EXPECT_EQ(PrefixOf("app/host"), "app/");
  EXPECT_EQ(PrefixOf("host"), "");
  EXPECT_EQ(PrefixOf("/host"), "");
  EXPECT_EQ(PrefixOf(""), "");
}

TEST(PrefixSizesTest, TheLargestComeFirst) {
  MemoryEngine engine(std::make_shared<MemoryDisk>());
  const auto put = [&](const std::string& key, size_t bytes) {
    const std::string value(bytes, 'x');
    engine.Write(std::vector<WriteOperation>{{Family::kDatum, false, key, value},
                                             {Family::kPresence, false, key, ""}});
  };
  for (const char* key : {"/a/small/1", "/a/small/2", "/a/small/3"}) put(key, 10);
  put("/a/large/1", 1000);
  put("/b/medium/1", 500);
  put("without", 5000);
  const std::vector<PrefixSize> sizes = LargestPrefixes(engine, 2);
  ASSERT_EQ(sizes.size(), 2u);
  EXPECT_EQ(sizes[0].prefix, "/a/large/");
  EXPECT_EQ(sizes[0].bytes, 1010u);
  EXPECT_EQ(sizes[1].prefix, "/b/medium/");
  const std::vector<PrefixSize> all = LargestPrefixes(engine, 10);
  ASSERT_EQ(all.size(), 3u);
  EXPECT_EQ(all[2].prefix, "/a/small/");
  EXPECT_NEAR(static_cast<double>(all[2].keys), 3, 1);
}

TEST(PrefixSizesTest, EachPrefixIsListedOnce) {
  MemoryEngine engine(std::make_shared<MemoryDisk>());
  for (const char* key : {"/app/config", "/app/users/1", "/app/version", "/app/zones/1"}) {
    engine.Write(std::vector<WriteOperation>{{Family::kPresence, false, key, ""}});
  }
  std::set<std::string> prefixes;
  for (const PrefixSize& size : LargestPrefixes(engine, 10)) {
    EXPECT_TRUE(prefixes.insert(size.prefix).second) << size.prefix;
  }
  EXPECT_EQ(prefixes, (std::set<std::string>{"/app/", "/app/users/", "/app/zones/"}));
}

TEST(PrefixSizesTest, ManyKeysBelowOnePrefixDoNotHideTheNext) {
  MemoryEngine engine(std::make_shared<MemoryDisk>());
  for (int i = 0; i < 3000; ++i) {
    const std::string key = "a/" + std::to_string(i);
    engine.Write(std::vector<WriteOperation>{{Family::kPresence, false, key, ""}});
  }
  engine.Write(std::vector<WriteOperation>{{Family::kPresence, false, "b/1", ""}});
  EXPECT_EQ(LargestPrefixes(engine, 10).size(), 2u);
}

TEST(PrefixSizesTest, LongKeysGiveShortPrefixes) {
  EXPECT_EQ(PrefixOf("a/" + std::string(1000, 'x') + "/b"), "a/");
  EXPECT_EQ(PrefixOf(std::string(1000, 'x') + "/b"), "");
}

}  // namespace
}  // namespace store
