// SPDX-License-Identifier: Apache-2.0
//
// Tests answers that are too large. They are refused, but their writes are applied.

#include "store/kv/answer_budget.h"

#include <string>

#include "absl/strings/str_join.h"
#include "gtest/gtest.h"
#include "store/format/errors.h"
#include "store/kv/operations.h"
#include "tests/unit/store/machine_driver.h"

namespace store {
namespace {

using etcdserverpb::InternalRaftRequest;
using etcdserverpb::RangeRequest;
using etcdserverpb::TxnRequest;

constexpr uint64_t kBytesMax = 10'000;
constexpr int kKeys = 30;
const std::string kZero(1, '\0');

TEST(AnswerBudgetTest, StaysExceeded) {
  AnswerBudget budget(10);
  budget.Take(10);
  EXPECT_FALSE(budget.exceeded());
  budget.Take(1);
  EXPECT_TRUE(budget.exceeded());
  EXPECT_EQ(budget.left(), 0u);
}

class LargeAnswerTest : public ::testing::Test {
 protected:
  // One Range answer has 3 to 4 KB, so three of them are too large.
  void SetUp() override {
    for (int i = 0; i < kKeys; ++i) {
      const std::string key = "key" + std::to_string(10 + i);
      ASSERT_TRUE(small_.Put(key, std::string(100, 'v')).ok());
      ASSERT_TRUE(large_.Put(key, std::string(100, 'v')).ok());
    }
  }

  static RangeRequest All() {
    RangeRequest range;
    range.set_key(kZero);
    range.set_range_end(kZero);
    return range;
  }

  static TxnRequest Ranges(int count) {
    TxnRequest txn;
    for (int i = 0; i < count; ++i) *txn.add_success()->mutable_request_range() = All();
    return txn;
  }

  static InternalRaftRequest Command(const TxnRequest& txn) {
    InternalRaftRequest request;
    *request.mutable_txn() = txn;
    return request;
  }

  void ExpectAppliedButNotAnswered(const InternalRaftRequest& request) {
    const raft::ApplyResult result = small_.Apply(request);
    EXPECT_EQ(result.status, AppliedAnswerTooLarge(kBytesMax));
    EXPECT_EQ(result.status.code(), absl::StatusCode::kResourceExhausted);
    EXPECT_TRUE(result.response.empty());
    EXPECT_TRUE(large_.Apply(request).status.ok());
    EXPECT_EQ(small_->revision(), large_->revision());
    EXPECT_EQ(small_->state_hash(), large_->state_hash());
  }

  MachineDriver small_{kBytesMax};
  MachineDriver large_;
};

TEST_F(LargeAnswerTest, AWriteTxnIsAppliedEvenIfItsAnswerIsTooLarge) {
  TxnRequest txn = Ranges(4);
  auto* put = txn.add_success()->mutable_request_put();
  put->set_key("key10");
  put->set_value("after");
  put->set_prev_kv(true);
  *txn.add_success()->mutable_request_txn() = Ranges(1);
  ExpectAppliedButNotAnswered(Command(txn));
  EXPECT_EQ(small_.Get("key10").kvs(0).value(), "after");
  EXPECT_TRUE(small_.Apply(Command(Ranges(2))).status.ok()) << "the next answer has its own budget";
}

TEST_F(LargeAnswerTest, ATxnWithWritesDoesNotScanForLongEvenIfItFindsNothing) {
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(large_.Put(std::to_string(i), "v").ok());
  TxnRequest txn = Ranges(2500);
  for (auto& operation : *txn.mutable_success()) {
    operation.mutable_request_range()->set_max_mod_revision(1);
  }
  txn.add_success()->mutable_request_put()->set_key("after");
  EXPECT_EQ(large_.Apply(Command(txn)).status, AppliedAnswerTooSlow(10'000'000, 2'500'000));
  EXPECT_EQ(large_.Get("after").kvs_size(), 1);
}

TEST_F(LargeAnswerTest, WithoutRoomWritesGetOnlySmallAnswers) {
  ASSERT_TRUE(large_.Put("large", std::string(100'000, 'v')).ok());
  large_->set_answer_room([] { return 150'000; });
  std::vector<raft::ApplyItem> items;
  for (const int ranges : {1, 1, 1, 0}) {
    TxnRequest txn = Ranges(ranges);
    txn.add_success()->mutable_request_put()->set_key("after");
    auto entry =
        std::make_shared<raft::Entry>(*large_.Item(Command(txn).SerializeAsString()).entry);
    entry->index = entry->index + items.size();
    items.push_back({entry, true});
  }
  std::vector<raft::ApplyResult> results;
  large_->Apply(items, &results);
  EXPECT_TRUE(results[1].status.ok());
  EXPECT_EQ(results[2].status, AppliedAnswerTooLarge(kWriteAnswerBytes));
  EXPECT_TRUE(results[3].status.ok());
  EXPECT_EQ(large_.Get("after").kvs(0).version(), 4);
}

TEST_F(LargeAnswerTest, ATxnThatOnlyReadsAsksBeforeItGrowsAndAnswersLikeApply) {
  ASSERT_TRUE(large_.Put("large", std::string(3 << 20, 'v')).ok());
  TxnRequest txn = Ranges(2);
  *txn.add_success()->mutable_request_txn() = Ranges(1);
  txn.add_success()->mutable_request_txn();
  txn.add_success()->mutable_request_range()->set_key("missing");
  etcdserverpb::TxnResponse read;
  ASSERT_TRUE(large_.ReadTxn(txn, &read).ok());
  EXPECT_TRUE(read.SerializeAsString() == large_.Apply(Command(txn)).response);

  // Each of these Ranges is small.
  txn.Clear();
  for (int i = 0; i < 100; ++i) txn.add_success()->mutable_request_range()->set_key("key10");
  Pieces pieces;
  EXPECT_FALSE(*large_->EncodeTxn(
      txn, 4, [](uint64_t) { return false; }, &pieces));
  EXPECT_LE(absl::StrJoin(pieces, "").size(), 2 * kSmallAnswerBytes);
}

TEST_F(LargeAnswerTest, PreviousDatumsCountToo) {
  TxnRequest txn = Ranges(2);
  for (int i = 0; i < kKeys; ++i) {
    auto* put = txn.add_success()->mutable_request_put();
    put->set_key("key" + std::to_string(10 + i));
    put->set_prev_kv(true);
  }
  ExpectAppliedButNotAnswered(Command(txn));
  InternalRaftRequest request;
  request.mutable_delete_range()->set_key(kZero);
  request.mutable_delete_range()->set_range_end(kZero);
  request.mutable_delete_range()->set_prev_kv(true);
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(small_.Put("more" + std::to_string(i), std::string(100, 'v')).ok());
    ASSERT_TRUE(large_.Put("more" + std::to_string(i), std::string(100, 'v')).ok());
  }
  ExpectAppliedButNotAnswered(request);
  EXPECT_EQ(small_.Range(All()).count(), 0);
}

TEST_F(LargeAnswerTest, OnlyReadsWithTooLargeAnswersAreRefused) {
  etcdserverpb::TxnResponse answer;
  EXPECT_TRUE(small_.ReadTxn(Ranges(2), &answer).ok());
  answer.Clear();
  EXPECT_EQ(small_.ReadTxn(Ranges(3), &answer), ReadAnswerTooLarge(kBytesMax));
  uint64_t largest = 0;
  Pieces pieces;
  const auto grows = [&](uint64_t bytes) { return (largest = bytes) > 0; };
  EXPECT_FALSE(small_->EncodeTxn(Ranges(100), 4, grows, &pieces).ok());
  EXPECT_LE(largest, 2 * kBytesMax) << "the read stopped at the limit";
  ASSERT_TRUE(small_.Put("large", std::string(kBytesMax, 'v')).ok());
  etcdserverpb::RangeResponse range;
  EXPECT_EQ(small_->Range(All(), 4, &range), ReadAnswerTooLarge(kBytesMax));
  RangeRequest keys = All();
  keys.set_keys_only(true);
  EXPECT_EQ(small_.Range(keys).kvs_size(), kKeys + 1);
}

// Entries beyond the limit do not count, although a sort must read them all.
TEST_F(LargeAnswerTest, ASortWithALimitCountsOnlyItsResult) {
  for (int i = 0; i < 200; ++i) {
    const std::string key = std::to_string(i * 7919 % 1000);
    ASSERT_TRUE(small_.Put(key, key + std::string(100, 'v')).ok());
    ASSERT_TRUE(large_.Put(key, key + std::string(100, 'v')).ok());
  }
  for (int target = 0; target < 5; ++target) {
    for (int order = 0; order < 3; ++order) {
      for (const bool filtered : {false, true}) {
        RangeRequest range = All();
        range.set_limit(7);
        range.set_sort_target(static_cast<RangeRequest::SortTarget>(target));
        range.set_sort_order(static_cast<RangeRequest::SortOrder>(order));
        if (filtered) range.set_min_mod_revision(5);
        const auto response = small_.Range(range);
        EXPECT_EQ(response.SerializeAsString(), large_.Range(range).SerializeAsString())
            << range.ShortDebugString();
        EXPECT_EQ(response.kvs_size(), 7);
        EXPECT_TRUE(response.more());
      }
    }
  }
}

}  // namespace
}  // namespace store
