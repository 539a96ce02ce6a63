// SPDX-License-Identifier: Apache-2.0

#include "raft/node/publish_table.h"

#include "gtest/gtest.h"
#include "tests/unit/raft/node/fakes.h"

namespace raft {
namespace {

class PublishTableTest : public testing::Test {
 protected:
  void Add(uint64_t id, uint64_t term, int64_t deadline) {
    table_.Add(
        PublishId(id), Term(term),
        {"", Seconds(deadline), [this, id](const PublishOutcome&) { ended_.push_back(id); }});
  }
  // Calls their callbacks. Returns the sorted ids of the publishes.
  std::vector<uint64_t> End(const std::vector<WaitingPublish>& publishes) {
    ended_.clear();
    for (const WaitingPublish& publish : publishes) publish.done({});
    std::sort(ended_.begin(), ended_.end());
    return ended_;
  }

  PublishTable table_;
  std::vector<uint64_t> ended_;
};

using Ids = std::vector<uint64_t>;

TEST_F(PublishTableTest, EachPublishIsTakenOnce) {
  Add(1, 1, 10);
  EXPECT_TRUE(table_.Contains(PublishId(1)));
  EXPECT_EQ(End({table_.Take(PublishId(1))}), Ids{1});
  EXPECT_FALSE(table_.Contains(PublishId(1)));
  EXPECT_EQ(table_.Take(PublishId(1)).done, nullptr);
  EXPECT_EQ(table_.Take(PublishId(2)).done, nullptr);
}

TEST_F(PublishTableTest, ALaterTermDropsOnlyPublishesOfOlderTerms) {
  Add(1, 1, 10);
  Add(2, 2, 10);
  Add(3, 3, 10);
  EXPECT_EQ(End(table_.TakeOlderThan(Term(1))), Ids{});
  EXPECT_EQ(End(table_.TakeOlderThan(Term(3))), (Ids{1, 2}));
  EXPECT_EQ(table_.size(), 1u);
}

TEST_F(PublishTableTest, APublishExpiresExactlyAtItsDeadline) {
  Add(1, 1, 10);
  Add(2, 1, 11);
  EXPECT_EQ(End(table_.TakeExpired(Seconds(9))), Ids{});
  EXPECT_EQ(End(table_.TakeExpired(Seconds(10))), Ids{1});
  EXPECT_EQ(End(table_.TakeAll()), Ids{2});
  EXPECT_EQ(table_.size(), 0u);
}

}  // namespace
}  // namespace raft
