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

}  // namespace
}  // namespace client
