// SPDX-License-Identifier: Apache-2.0

#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "client/ctl/arguments.h"
#include "client/ctl/json.h"
#include "client/ctl/text.h"
#include "gtest/gtest.h"

namespace client {
namespace {

// Returns the number of examples of a command, and of all below it.
int CheckExamples(std::vector<std::string> words) {
  int count = 0;
  words.emplace_back("--help");
  const std::vector<std::string> lines = absl::StrSplit(ParseCommandLine(words).out, '\n');
  for (const std::string& line : lines) {
    if (!line.starts_with("  datumctl ")) continue;
    const auto example = SplitWords(line.substr(11)).value_or(std::vector<std::string>());
    EXPECT_TRUE(ParseCommandLine(example).run) << line;
    ++count;
  }
  words.back() = "";
  std::vector<std::string> question = words;
  question.insert(question.begin(), "__complete");
  for (const auto name : absl::StrSplit(ParseCommandLine(question).out, '\n', absl::SkipEmpty())) {
    words.back() = std::string(name);
    count += CheckExamples(words);
  }
  return count;
}

TEST(CommandsTest, EachExampleIsAValidLine) { EXPECT_GT(CheckExamples({}), 25); }

TEST(CommandsTest, JsonHasTheNumberOfApprovals) {
  datum::policy::Policy policy;
  policy.set_approvals(2);
  EXPECT_EQ(GoJson(policy), R"({"approvals":2})");
}

TEST(CommandsTest, SizesAndDurationsTakeUnits) {
  EXPECT_EQ(ParseCommandLine({"limit", "set", "a", "--bytes=1GiB"}).arguments.limit.bytes_max(),
            1 << 30);
  EXPECT_EQ(ParseCommandLine({"lease", "grant", "7d"}).arguments.lease.ttl_seconds, 604'800);
  EXPECT_FALSE(ParseCommandLine({"lease", "grant", "1500ms"}).run);
}

}  // namespace
}  // namespace client
