// SPDX-License-Identifier: Apache-2.0

#include "store/auth/key_set.h"

#include "gtest/gtest.h"

namespace store {
namespace {

const std::string kOpen(1, '\0');

KeySet SetOf(const std::vector<std::pair<std::string, std::string>>& ranges) {
  std::vector<KeySpan> spans;
  for (const auto& [key, end] : ranges) spans.push_back(KeySpan::Of(key, end));
  return KeySet(spans);
}

TEST(KeySetTest, NeighboursCoverTogether) {
  EXPECT_TRUE(SetOf({{"b", "c"}, {"a", "b"}}).Covers(KeySpan::Of("a", "c")));
  EXPECT_FALSE(SetOf({{"a", "b"}, {"c", "d"}}).Covers(KeySpan::Of("a", "d")));
  // A single key ends before the next possible one.
  EXPECT_TRUE(SetOf({{"k", ""}, {std::string("k\0", 2), "l"}}).Covers(KeySpan::Of("k", "l")));
  EXPECT_FALSE(SetOf({{"k", ""}, {"ka", "l"}}).Covers(KeySpan::Of("k", "l")));
}

TEST(KeySetTest, ASpanInsideAnotherOneTakesNothingAway) {
  EXPECT_TRUE(SetOf({{"c", "d"}, {"a", "x"}, {"b", ""}}).Covers(KeySpan::Of("a", "x")));
  EXPECT_TRUE(SetOf({{"c", "d"}, {"a", kOpen}}).Covers(KeySpan::Of("b", kOpen)));
}

TEST(KeySetTest, AnOpenRequestNeedsAnOpenRight) {
  EXPECT_TRUE(SetOf({{"a", "m"}, {"m", kOpen}}).Covers(KeySpan::Of("a", kOpen)));
  EXPECT_FALSE(SetOf({{"a", "\xff\xff\xff\xff"}}).Covers(KeySpan::Of("a", kOpen)));
  EXPECT_TRUE(SetOf({{kOpen, kOpen}}).Covers(KeySpan::Of("anything", "")));
}

TEST(KeySetTest, ARangeThatEndsAtItsKeyIsTheKey) {
  EXPECT_TRUE(SetOf({{"k", ""}}).Covers(KeySpan::Of("k", "k")));
  EXPECT_TRUE(SetOf({{"k", ""}}).Covers(KeySpan::Of("k", std::string("k\0", 2))));
  EXPECT_FALSE(SetOf({{"k", ""}}).Covers(KeySpan::Of("k", "ka")));
}

TEST(KeySetTest, OneKeyIsComparedWithBothEnds) {
  const KeySet keys = SetOf({{"b", "d"}, {"k", ""}, {"x", kOpen}});
  for (const std::string_view key : {"b", "c", "czz", "k", "x", "z"}) {
    EXPECT_TRUE(keys.Covers(key)) << key;
    EXPECT_TRUE(keys.Covers(KeySpan::Of(key, ""))) << key;
  }
  for (const std::string_view key : {"", "a", "d", "j", "ka", "w"}) {
    EXPECT_FALSE(keys.Covers(key)) << key;
    EXPECT_FALSE(keys.Covers(KeySpan::Of(key, ""))) << key;
  }
}

}  // namespace
}  // namespace store
