// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "base/status.h"
#include "gtest/gtest.h"
#include "store/engine/sorted_spool.h"

namespace store {
namespace {

using SpoolItems = std::vector<std::array<std::string, 3>>;

absl::StatusOr<SpoolItems> ItemsOf(const SortedSpool& spool, SortedSpool::Bodies bodies) {
  SpoolItems all;
  RETURN_IF_ERROR(spool.ForEach(bodies, [&](const SortedSpool::Item& item) {
    all.push_back({std::string(item.key), std::string(item.head), std::string(item.body)});
    return absl::OkStatus();
  }));
  return all;
}

class SortedSpoolTest : public testing::TestWithParam<size_t> {};

TEST_P(SortedSpoolTest, SortsStablyAndCanBeReadRepeatedly) {
  SortedSpool spool(testing::TempDir() + "/spool", GetParam());
  base::Random random(5);
  SpoolItems expected;
  for (int i = 0; i < 3'000; ++i) {
    // The beginning that all keys share gets shorter, and some keys differ only in their length.
    std::string key = i < 2'000 ? "a long common beginning" : "a";
    while (random.Chance(0.8)) key.push_back(random.Chance(0.7) ? '\0' : '\xff');
    const std::string body(random.Below(i % 500 == 0 ? 600'000 : 300), static_cast<char>(i));
    expected.push_back({key, absl::StrCat(i), body});
    ASSERT_TRUE(spool.Add({key, absl::StrCat(i), body}).ok());
  }
  ASSERT_TRUE(spool.Finish().ok());
  std::ranges::stable_sort(expected, {}, [](const auto& item) { return item[0]; });
  EXPECT_TRUE(ItemsOf(spool, SortedSpool::Bodies::kRead).value() == expected);
  for (auto& item : expected) item[2].clear();
  EXPECT_TRUE(ItemsOf(spool, SortedSpool::Bodies::kSkip).value() == expected);
}

INSTANTIATE_TEST_SUITE_P(RunBytes, SortedSpoolTest, testing::Values(1, 1'000, 50'000, 8 << 20));

TEST(SortedSpoolFileTest, AChangedByteIsAnErrorButNoDamageOfTheState) {
  SortedSpool spool(testing::TempDir() + "/changed_spool", 1);
  ASSERT_TRUE(spool.Add({"key", "head", std::string(1000, 'b')}).ok());
  ASSERT_TRUE(spool.Finish().ok());
  for (const auto& open : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed;
    if (!std::filesystem::read_symlink(open, closed)
             .filename()
             .string()
             .starts_with("changed_spool"))
      continue;
    std::ofstream(open.path(), std::ios::in).seekp(500).put('x');
  }
  EXPECT_TRUE(absl::IsInternal(ItemsOf(spool, SortedSpool::Bodies::kRead).status()));
}

}  // namespace
}  // namespace store
