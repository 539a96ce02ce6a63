// SPDX-License-Identifier: Apache-2.0
//
// Tests recent keys and the index that writes them late. versions_model_test compares both with a
// model, also over crashes.

#include "store/index/recent_keys.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "gtest/gtest.h"
#include "store/engine/memory_engine.h"
#include "store/index/late_index.h"
#include "store/kv/change_writer.h"

namespace store {
namespace {

class LateIndexTest : public ::testing::Test {
 protected:
  LateIndexTest() {
    auto opened =
        LateIndex::Open(std::make_unique<MemoryEngine>(disk_), numbers_.revision, options_);
    EXPECT_TRUE(opened.ok()) << opened.status();
    index_ = *std::move(opened);
  }

  void Write(const std::string& key, const std::string& value, bool deletes = false) {
    PendingWrites pending(index_.get());
    ChangeWriter writer(&pending, &numbers_);
    writer.Begin({1'700'000'000'000, "alice"});
    Prior prior;
    ASSERT_TRUE(writer.ReadPrior(key, false, &prior).ok());
    if (deletes) {
      ASSERT_TRUE(writer.Delete(key, prior).ok());
    } else {
      ASSERT_TRUE(writer.Put(key, value, 0, prior).ok());
    }
    writer.End();
    index_->UpdateCache(pending.operations());
    index_->Write(pending.operations());
  }

  static std::string KeysOf(const Reader& reader, Family family, std::string_view from = "",
                            std::string_view end = "") {
    std::string keys;
    const auto cursor = reader.NewCursor(family, end);
    for (cursor->Seek(from); cursor->Valid(); cursor->Next()) keys += cursor->key();
    return keys;
  }

  const std::shared_ptr<MemoryDisk> disk_ = std::make_shared<MemoryDisk>();
  const MemoryEngine below_{disk_};
  const LateIndexOptions options_;
  AppliedRecord numbers_;
  std::unique_ptr<LateIndex> index_;
};

TEST_F(LateIndexTest, TheEngineBelowGetsTheNewestRecordsWhenTheySettle) {
  Write("b", "1");
  Write("a", "1");
  Write("a", "2");
  Write("c", "1");
  Write("c", "", /*deletes=*/true);
  EXPECT_EQ(KeysOf(below_, Family::kDatum), "");
  EXPECT_EQ(KeysOf(*index_, Family::kDatum), "ab");
  EXPECT_EQ(KeysOf(*index_, Family::kDeleted), "c");
  index_->Settle();
  EXPECT_EQ(KeysOf(below_, Family::kDatum), "ab");
  EXPECT_EQ(KeysOf(below_, Family::kPresence), "ab");
  EXPECT_EQ(KeysOf(below_, Family::kDeleted), "c");
  Write("c", "3");
  Write("b", "", /*deletes=*/true);
  index_->Settle();
  EXPECT_EQ(KeysOf(below_, Family::kDatum), "ac");
  EXPECT_EQ(KeysOf(below_, Family::kPresence), "ac");
  EXPECT_EQ(KeysOf(below_, Family::kDeleted), "b");
}

TEST_F(LateIndexTest, AViewDoesNotSeeLaterChanges) {
  Write("a", "1");
  Write("b", "1");
  const auto before = index_->NewIndexView();
  Write("a", "2");
  Write("aa", "2");
  Write("b", "", /*deletes=*/true);
  const auto between = index_->NewIndexView();
  index_->Settle();
  Write("z", "3");
  index_->Settle();
  EXPECT_EQ(KeysOf(*before, Family::kDatum), "ab");
  EXPECT_EQ(KeysOf(*between, Family::kDatum), "aaa");
  EXPECT_EQ(KeysOf(*index_, Family::kDatum), "aaaz");
  std::string value;
  const auto keep = [&](std::string_view bytes) { value = DecodeDatum(bytes)->value; };
  EXPECT_TRUE(before->Get(Family::kDatum, "a", keep).value());
  EXPECT_EQ(value, "1");
  EXPECT_TRUE(between->Get(Family::kDatum, "a", keep).value());
  EXPECT_EQ(value, "2");
  EXPECT_FALSE(between->Get(Family::kDatum, "b", keep).value());
}

TEST_F(LateIndexTest, ARangeHasAllKeysInOrder) {
  for (int i = 0; i < 5000; ++i) Write(std::to_string(10'000 + i * 7919 % 5000), "v");
  const auto cursor = index_->NewCursor(Family::kDatum, "14990");
  int expected = 10'100;
  for (cursor->Seek("10100"); cursor->Valid(); cursor->Next()) {
    ASSERT_EQ(cursor->key(), std::to_string(expected++));
  }
  EXPECT_EQ(expected, 14'990);
  EXPECT_EQ(index_->EstimateRecords(Family::kPresence), 5000u);
}

// Under TSan, this also finds wrong memory orders.
TEST_F(LateIndexTest, ReadersDoNotWaitForTheWriter) {
  constexpr int kKeys = 50;
  constexpr int kRounds = 200;
  for (int key = 0; key < kKeys; ++key) Write(std::to_string(100 + key), "0");
  std::atomic<bool> done{false};
  std::shared_ptr<const IndexView> view = index_->NewIndexView();
  std::mutex mutex;
  std::thread reader([&] {
    while (!done) {
      std::shared_ptr<const IndexView> now;
      {
        std::lock_guard<std::mutex> lock(mutex);
        now = view;
      }
      int64_t highest = 0, count = 0;
      const auto cursor = now->NewCursor(Family::kDatum, {});
      for (cursor->Seek({}); cursor->Valid(); cursor->Next(), ++count) {
        highest = std::max(highest, DecodeDatum(cursor->value())->mod_revision.main);
      }
      EXPECT_EQ(count, kKeys);
      // Each round writes all keys, and a view is made after it.
      EXPECT_EQ((highest - kEmptyStoreRevision) % kKeys, 0);
    }
  });
  for (int round = 1; round <= kRounds; ++round) {
    for (int key = 0; key < kKeys; ++key) Write(std::to_string(100 + key), "v");
    if (round % 20 == 0) index_->Settle();
    auto next = index_->NewIndexView();
    std::lock_guard<std::mutex> lock(mutex);
    view.swap(next);
  }
  done = true;
  reader.join();
}

}  // namespace
}  // namespace store
