// SPDX-License-Identifier: Apache-2.0

#include "server/config/yaml_tree.h"

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace server {
namespace {

using testing::HasSubstr;

std::string Why(const std::string& text) { return std::string(ParseYaml(text).status().message()); }

TEST(YamlTreeTest, TheSizeIsLimited) {
  EXPECT_EQ(Why(std::string(kYamlBytesMax, '#')), "");
  EXPECT_EQ(Why(std::string(kYamlBytesMax + 1, '#')), "it has more than 262144 bytes");
}

TEST(YamlTreeTest, TheDepthIsLimitedAlsoThroughAliases) {
  const auto nested = [](size_t depth, const std::string& inner) {
    return std::string(depth, '[') + inner + std::string(depth, ']');
  };
  EXPECT_EQ(Why(nested(kYamlDepthMax, "")), "");
  EXPECT_EQ(Why(nested(kYamlDepthMax + 1, "")), "line 1, column 33: it has more than 32 levels");
  EXPECT_EQ(Why(absl::StrCat("a: &a ", nested(20, ""), "\nb: ", nested(20, "*a"))),
            "line 2, column 24: it has more than 32 levels");
  EXPECT_EQ(Why("a: &a {<<: *a}"), "line 1, column 12: an alias is inside its own anchor");
}

TEST(YamlTreeTest, AliasesCountWithWhatTheyName) {
  std::string doubling = "a0: &a0 []\n";
  for (int i = 1; i < 30; ++i) {
    absl::StrAppend(&doubling, "a", i, ": &a", i, " [*a", i - 1, ", *a", i - 1, "]\n");
  }
  EXPECT_THAT(Why(doubling), HasSubstr("more than 10000 keys and values"));
  EXPECT_THAT(Why(absl::StrCat("a: &a ", std::string(100'000, 'x'), "\nb: [*a, *a]")),
              HasSubstr("aliases expanded, it has more than 262144 bytes"));
}

TEST(YamlTreeTest, ErrorsNameCharactersThatLookLikeSpaces) {
  EXPECT_THAT(Why("a:\n\tb: 1\n\tc: 2\n"), HasSubstr("no tabs"));
  EXPECT_THAT(Why("a:\u00a0b\nc: d\n"), HasSubstr("no-break space"));
}

TEST(YamlTreeTest, NoticesTextAfterTheFirstDocument) {
  EXPECT_FALSE(ParseYaml("---\na: b\n---\n# nothing\n")->has_more);
  for (const char* text : {"a: b\n---\nc: d\n", "a: b\n---\n{", "{a: b}, c", "{a: b}\nc: d"}) {
    ASSERT_EQ(Why(text), "") << text;
    EXPECT_TRUE(ParseYaml(text)->has_more) << text;
  }
}

}  // namespace
}  // namespace server
