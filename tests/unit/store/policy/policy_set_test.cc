// SPDX-License-Identifier: Apache-2.0

#include <fnmatch.h>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"
#include "store/policy/policy_set.h"

namespace store {
namespace {

std::string RandomWord(base::Random* random, std::string_view letters, uint64_t bytes_max) {
  std::string word;
  for (uint64_t i = random->Below(bytes_max + 1); i > 0; --i)
    word += letters[random->Below(letters.size())];
  return word;
}

TEST(KeyPatternTest, FoldersAreAsInGitignore) {
  const struct {
    const char* pattern;
    const char* fits;
    const char* misses;
  } kCases[] = {
      {"*.json", "a/b/c.json", "a.json5"},
      {"/*.json", "/c.json", "a/c.json"},
      {"*/db.yaml", "a/db.yaml", "a/b/db.yaml"},
      {"a/**/c", "a/c", "a/bc"},
      {"a/**/c", "a/x/y/c", "x/a/c"},
      {"**/c", "c", "ac"},
      {"a/**", "a/b/c", "ab/c"},
      {"secrets/", "a/secrets/key", "a/secrets2/key"},
      {"??.json", "配置.json", "配.json"},
  };
  for (const auto& each : kCases) {
    EXPECT_TRUE(KeyPattern(each.pattern).Matches(each.fits)) << each.pattern;
    EXPECT_FALSE(KeyPattern(each.pattern).Matches(each.misses)) << each.pattern;
  }
  for (const char* pattern : {"*.{yaml,yml}", "[ab]", "!a", "./a", "*.json,*.yaml"}) {
    EXPECT_FALSE(KeyPattern::Check(pattern).ok()) << pattern;
  }
}

TEST(PolicySetTest, FindsExactlyThePoliciesThatCoverAKey) {
  base::Random random(1);
  for (int round = 0; round < 2000; ++round) {
    std::vector<Policy> policies(8);
    const std::string key = RandomWord(&random, "ab\xff", 6);
    int covering = 0;
    for (Policy& policy : policies) {
      policy.set_prefix(RandomWord(&random, "ab\xff", 3));
      policy.set_match(RandomWord(&random, "ab*?", 4));
      covering += key.starts_with(policy.prefix()) &&
                  (policy.match().empty() ||
                   fnmatch(policy.match().c_str(), key.c_str() + policy.prefix().size(), 0) == 0);
    }
    int found = 0;
    PolicySet(policies).Find(key, [&](const Policy&) { return ++found == 0; });
    ASSERT_EQ(found, covering) << "round " << round;
  }
}

}  // namespace

}  // namespace store
