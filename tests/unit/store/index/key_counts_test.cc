// SPDX-License-Identifier: Apache-2.0

#include "store/index/key_counts.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"

namespace store {
namespace {

// Keys that are created and deleted at random, with the set of keys after each revision.
class KeyCountsTest : public ::testing::Test {
 protected:
  using Keys = std::set<std::string>;

  void Change() {
    const std::string key = std::to_string(random_.Below(1000));
    Keys keys = after_.back();
    const bool creates = keys.insert(key).second;
    if (!creates) keys.erase(key);
    after_.push_back(keys);
    if (counts_.wanted()) counts_.Add(key, revision(), creates ? 1 : -1);
  }

  int64_t revision() const { return static_cast<int64_t>(after_.size()) - 1; }

  static int64_t CountIn(const Keys& keys, const std::string& begin, const std::string& end) {
    return std::distance(keys.lower_bound(begin), end.empty() ? keys.end() : keys.lower_bound(end));
  }

  // One step of the background work, with changes while it reads.
  bool CountStep() {
    const auto task = counts_.NextTask(revision());
    if (!task.has_value()) return false;
    const Keys keys = after_.back();
    const int64_t read_at = revision();
    auto at = keys.lower_bound(task->begin);
    int64_t count = 0;
    while (at != keys.end() && (task->end.empty() || *at < task->end) &&
           count < counts_.block_keys()) {
      ++count, ++at;
    }
    const bool has_more = at != keys.end() && (task->end.empty() || *at < task->end);
    for (uint64_t i = random_.Below(5); i > 0; --i) Change();
    counts_.Divide(task->begin, has_more ? *at : "", count, read_at);
    return true;
  }

  base::Random random_{3};
  KeyCounts counts_{10};
  std::vector<Keys> after_{1};
};

TEST_F(KeyCountsTest, NothingIsCountedBeforeSomebodyAsks) {
  Change();
  EXPECT_FALSE(CountStep());
  EXPECT_FALSE(counts_.Count({"1", "", false}, revision()).has_value());
  EXPECT_TRUE(CountStep());
}

TEST_F(KeyCountsTest, CountsAtAnyRecentRevisionWhileKeysChange) {
  for (int i = 0; i < 400; ++i) Change();
  counts_.Count({"1", "", false}, revision());
  const int64_t first = revision();
  int counted = 0;
  for (int i = 0; i < 20'000; ++i) {
    if (random_.Chance(0.5)) Change();
    if (random_.Chance(0.3)) CountStep();
    const std::string begin = std::to_string(random_.Below(1000));
    const std::string end = random_.Chance(0.3) ? "" : std::to_string(random_.Below(1000));
    const KeyRange range{begin, end, false};
    if (range.empty()) continue;
    const int64_t at =
        first + static_cast<int64_t>(random_.Below(static_cast<uint64_t>(revision() - first + 1)));
    const auto whole = counts_.Count(range, at);
    if (!whole.has_value()) continue;
    ++counted;
    ASSERT_GE(whole->begin, begin);
    ASSERT_TRUE(end.empty() || whole->end <= end);
    ASSERT_EQ(whole->keys, CountIn(after_[static_cast<size_t>(at)], whole->begin, whole->end));
  }
  EXPECT_GT(counted, 5'000);
}

TEST_F(KeyCountsTest, LongKeysAreForgottenSooner) {
  const KeyRange range{"k", "", false};
  counts_.Count(range, 0);
  ASSERT_TRUE(counts_.NextTask(0).has_value());
  const std::string key(KeyCounts::kEventBytesMax / 8, 'k');
  for (int at = 1; at <= 10; ++at) counts_.Add(key + std::to_string(at), at, 1);
  EXPECT_EQ(counts_.Growth(range, 3, 10), 7);
  EXPECT_FALSE(counts_.Growth(range, 2, 10).has_value());
  counts_.RememberBack(2, 3, {{3, 1, key + "3"}});
  EXPECT_FALSE(counts_.Growth(range, 2, 10).has_value());
}

TEST_F(KeyCountsTest, DeletesInKeyOrderLeaveNoEmptyBlocks) {
  for (int i = 0; i < 400; ++i) Change();
  const KeyRange range{"2", "8", false};
  counts_.Count(range, revision());
  while (CountStep()) {
  }
  ASSERT_TRUE(counts_.Count(range, revision()).has_value());
  for (const std::string& key : after_.back()) counts_.Add(key, revision() + 1, -1);
  EXPECT_FALSE(counts_.Count(range, revision() + 1).has_value());
}

TEST_F(KeyCountsTest, OlderEventsCanBeReadLater) {
  for (int i = 0; i < 400; ++i) Change();
  EXPECT_FALSE(counts_.MissingThrough(300).has_value()) << "nobody has asked for a count";
  counts_.Count({"1", "", false}, revision());
  while (CountStep()) {
  }
  const KeyRange range{"1", "", false};
  EXPECT_FALSE(counts_.Count(range, 300).has_value());
  const auto through = counts_.MissingThrough(300);
  ASSERT_TRUE(through.has_value());
  EXPECT_GE(*through, 400);
  std::vector<KeyCounts::Event> events;
  for (int64_t at = 301; at <= *through; ++at) {
    const Keys& before = after_[static_cast<size_t>(at) - 1];
    const Keys& now = after_[static_cast<size_t>(at)];
    const bool creates = now.size() > before.size();
    Keys changed;
    std::set_symmetric_difference(before.begin(), before.end(), now.begin(), now.end(),
                                  std::inserter(changed, changed.end()));
    events.push_back({at, creates ? 1 : -1, *changed.begin()});
  }
  counts_.RememberBack(300, *through, std::move(events));
  for (int64_t at = 300; at <= revision(); ++at) {
    const auto whole = counts_.Count(range, at);
    ASSERT_TRUE(whole.has_value()) << at;
    EXPECT_EQ(whole->keys, CountIn(after_[static_cast<size_t>(at)], whole->begin, whole->end));
  }
  EXPECT_FALSE(counts_.MissingThrough(300).has_value());
  EXPECT_TRUE(counts_.MissingThrough(299).has_value());
}

}  // namespace
}  // namespace store
