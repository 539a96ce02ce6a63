// SPDX-License-Identifier: Apache-2.0

#include "store/kv/emptied_ranges.h"

#include <set>
#include <string>

#include "base/random.h"
#include "gtest/gtest.h"

namespace store {
namespace {

TEST(EmptiedRangesTest, ReturnsExactlyTheKeysThatAreNotEmptied) {
  base::Random random(1);
  const std::string letters = "abcdefghij";
  const auto key = [&] { return letters.substr(random.Below(letters.size()), 1); };
  for (int round = 0; round < 300; ++round) {
    EmptiedRanges ranges;
    std::set<char> present(letters.begin(), letters.end());
    for (int step = 0; step < 12; ++step) {
      const std::string begin = key();
      if (random.Chance(0.3)) {
        ranges.Remove(begin);
        present.insert(begin[0]);
        continue;
      }
      const std::string end = random.Chance(0.2) ? "" : key();
      const auto in = [](char letter, const EmptiedRanges::Span& span) {
        const std::string text(1, letter);
        return text >= span.first && (span.second.empty() || text < span.second);
      };
      std::string got;
      for (const auto& span : ranges.Add({begin, end})) {
        for (const char letter : letters) got.append(in(letter, span) ? 1 : 0, letter);
      }
      std::string expected;
      for (const char letter : letters) {
        if (in(letter, {begin, end})) expected.append(present.erase(letter), letter);
      }
      ASSERT_EQ(got, expected) << "round " << round << ", step " << step;
    }
  }
}

}  // namespace
}  // namespace store
