// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/configuration/unified_diff.h"

#include "gtest/gtest.h"

namespace client {
namespace {

TEST(UnifiedDiffTest, HasHunksWithThreeLinesOfContext) {
  EXPECT_EQ(UnifiedDiff("/k", "1\n2\n3\n4\n5\n6\n7\n8\n9\n", "one\n2\n3\n4\n5\n6\n7\n8\n9"),
            "--- a/k\n+++ b/k\n@@ -1,4 +1,4 @@\n-1\n+one\n 2\n 3\n 4\n"
            "@@ -6,4 +6,4 @@\n 6\n 7\n 8\n-9\n+9\n\\ No newline at end of file\n");
}

TEST(UnifiedDiffTest, ShowsNewDeletedAndBinaryValues) {
  EXPECT_EQ(UnifiedDiff("k", std::nullopt, "a\n"), "--- /dev/null\n+++ b/k\n@@ -0,0 +1 @@\n+a\n");
  EXPECT_EQ(UnifiedDiff("a\nb", "", std::nullopt), "--- \"a/a\\nb\"\n+++ /dev/null\n");
  EXPECT_EQ(UnifiedDiff("k", "a", "\xff"), "Binary files a/k and b/k differ\n");
}

TEST(UnifiedDiffTest, MasksAllButNamesSwitchesAndShortNumbers) {
  const auto masked = [](const std::string& name, const std::string& line) {
    const std::string diff = UnifiedDiff(name, std::nullopt, line + "\n", DiffShows::kNames);
    return diff.substr(diff.find("@@\n+") + 4);
  };
  for (const char* line : {"db:", "  - pool: 20", "on: true\r", "  \"wait\": 1.5s,", "}", "key: |"})
    EXPECT_EQ(masked("a.yaml", line), line + std::string("\n"));
  EXPECT_EQ(masked("a.properties", "db.pool = 5"), "db.pool = 5\n");
  EXPECT_EQ(masked("a.properties", "db.url=x://u:p@h"), "db.url=***\n");
  EXPECT_EQ(masked("a.yaml", "  pin: 1234"), "  pin: ***\n");
  EXPECT_EQ(masked("a.json", R"("a": {"password": "p"})"), "\"a\": ***\n");
  for (const char* name : {"a.yaml", "a.json", "a.properties", "password"}) {
    for (const char* line : {"# old: p", "cGFzcw==", "cGFzc3c=", "1234", "\xc3\xa4: p", "{a: p}"})
      EXPECT_EQ(masked(name, line), "***\n") << name << " " << line;
  }
  EXPECT_EQ(masked("password", "a=b: c"), "***\n");
  EXPECT_EQ(masked("a.properties", "pem=a\\\n  last=\\\nb=c\nn=1"),
            "pem=***\n+  ***\n+***\n+n=1\n");
  EXPECT_EQ(masked("a.yaml", "- t: |\n    a: b\n\n    c: 1\n  n: 1\n- |\n  d: e\nm:\n  n: 1"),
            "- t: |\n+    ***\n+\n+    ***\n+  n: 1\n+- |\n+  ***\n+m:\n+  n: 1\n");
}

}  // namespace
}  // namespace client
