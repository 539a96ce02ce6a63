// SPDX-License-Identifier: Apache-2.0

#include "store/history/retention_pass.h"

#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "store/format/errors.h"
#include "store/history/reads.h"
#include "store/kv/write_cost.h"
#include "tests/unit/store/forwarding_engine.h"
#include "tests/unit/store/retention_model.h"
#include "tests/unit/store/text_commands.h"

namespace store {
namespace {

// Counts the deleted records below the bounds of its views' cursors. RocksDB would pass them.
class DeleteCounter final : public ForwardingEngine {
 public:
  explicit DeleteCounter(int64_t* passed) : ForwardingEngine(NewMemoryEngine()), passed_(*passed) {}

  void Write(std::span<const WriteOperation> operations) override {
    for (const WriteOperation& write : operations) {
      if (write.family == Family::kRetained && write.is_delete) deleted_.emplace(write.key);
    }
    ForwardingEngine::Write(operations);
  }
  std::shared_ptr<const Reader> NewView() const override {
    return std::make_shared<CountingView>(this, ForwardingEngine::NewView());
  }

 private:
  struct CountingView final : Reader {
    CountingView(const DeleteCounter* owner, std::shared_ptr<const Reader> base)
        : engine(*owner), view(std::move(base)) {}

    absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override {
      return view->Get(family, key, on_value);
    }
    std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override {
      engine.passed_ +=
          std::distance(engine.deleted_.begin(), engine.deleted_.lower_bound(upper_bound));
      return view->NewCursor(family, upper_bound);
    }

    const DeleteCounter& engine;
    const std::shared_ptr<const Reader> view;
  };

  int64_t& passed_;
  std::set<std::string, std::less<>> deleted_;
};

class RetentionPassTest : public testing::Test {
 protected:
  void Apply(const std::string& text) { ApplyText(*machine_, text); }
  void Pass(int step_records = 1000) {
    const auto apply = [&](const auto& step) {
      EXPECT_EQ(ApplyEntries(*machine_, {step.SerializeAsString()}), absl::OkStatus());
    };
    RunRetentionPass(*machine_, apply, step_records);
  }
  void Retain(int versions) {
    Apply(absl::StrCat("retention { set { rule { prefix: 'k' versions: ", versions, " } } }"));
    Pass();
  }
  void Compact() { Apply(absl::StrCat("compaction { revision: ", machine_->revision(), " }")); }
  absl::Status Put(int key, size_t bytes) {
    return TryTexts(*machine_, {absl::StrCat("put { key: 'k", key, "' value: '",
                                             std::string(bytes, 'v'), "' }")});
  }
  View Now() {
    View now;
    const auto copy = [&](const auto& view) {
      now = *view;
      return absl::OkStatus();
    };
    EXPECT_TRUE(machine_->WithView(copy).ok());
    return now;
  }
  // As a client decodes it.
  datum::config::HistoryResponse History(const std::string& key) {
    datum::config::HistoryRequest request;
    request.set_key(key);
    datum::config::HistoryResponse response;
    EXPECT_EQ(ReadHistory(Now(), Caller::Server(), request, &response), absl::OkStatus());
    EXPECT_TRUE(response.ParseFromString(response.SerializeAsString()));
    return response;
  }
  static std::string ManyPuts(const std::string& fields) {
    std::string text = "time_ms: 1700000000000 txn {";
    for (int i = 0; i < 1000; ++i) {
      absl::StrAppend(&text, "success { request_put { key: 'k", i, "' ", fields, " } } ");
    }
    return text + "}";
  }

  std::unique_ptr<KvMachine> machine_ = OpenRaised();
};

TEST_F(RetentionPassTest, AUserWhoseNameIsCutWithinACharacterIsCopiedShownAndDropped) {
  const std::string start(kUserBytesMax - 1, 'u');
  const std::string put = "put { key: 'k' } header { username: '" + start + "é' }";
  for (const base::Format format : {kFormatOfHistory, base::kNewestFormat}) {
    machine_ = OpenRaised(format);
    Apply(put);
    Retain(2);
    for (int i = 0; i < 3; ++i) Apply(put);
    Compact();
    Pass();
    ASSERT_EQ(History("k").changes_size(), 2);
    EXPECT_TRUE(History("k").changes(1).written_by() == start + "\xef\xbf\xbd");
  }
}

TEST_F(RetentionPassTest, AMessageIsStoredOnceAndLeavesWithItsLastChange) {
  const std::string message(kMessageBytesMax, 'm');
  const std::string apply = ManyPuts("") + "apply_message: '" + message + "'";
  Apply(apply);
  Retain(5);
  Apply(apply);
  Compact();
  EXPECT_LT(machine_->retained_bytes(), 2000 * 50U);
  Apply("retention { purge { key: 'k0' range_end: 'k999' } }");
  Pass();
  EXPECT_EQ(History("k999").changes().at(1).message(), message);
  Apply("retention { remove { prefix: 'k' } }");
  Pass();
  EXPECT_EQ(machine_->retained_bytes(), 0U);
}

TEST_F(RetentionPassTest, ALongDropDoesNotPassItsOwnDeletesAgainAndAgain) {
  int64_t passed = 0;
  machine_ = OpenRaised(kFormatOfHistory, std::make_unique<DeleteCounter>(&passed));
  Retain(5);
  ASSERT_TRUE(TryTexts(*machine_, std::vector<std::string>(2000, "put { key: 'k' }")).ok());
  Compact();
  Pass(/*step_records=*/20);
  EXPECT_LE(passed, 2000);
  EXPECT_EQ(History("k").changes_size(), 5);
}

TEST_F(RetentionPassTest, ALimitCountsDeletedKeysUntilTheyArePurged) {
  Retain(1);
  Apply("limit_set { limit { name: 'l' prefix: 'k' bytes_max: 3500 } counted_at: 1 }");
  for (int key = 0; key < 3; ++key) {
    ASSERT_TRUE(Put(key, 1000).ok());
    Apply("delete_range { key: 'k' range_end: 'l' }");
  }
  EXPECT_EQ(Put(3, 1000).message(),
            "datum: limit \"l\": more than 3500 bytes, with 3006 bytes of retained history");
  Compact();
  Pass();
  EXPECT_EQ(ErrorOf(Put(3, 1000)), Error::kLimitReached);
  Apply("retention { purge { key: 'k0' } }");
  Pass();
  EXPECT_TRUE(Put(3, 1000).ok());
}

TEST_F(RetentionPassTest, ALimitDoesNotCountVersionsThatOnlyWaitForACompaction) {
  Retain(3);
  Apply("limit_set { limit { name: 'l' bytes_max: 3006 } counted_at: 1 }");
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(Put(0, 1000).ok());
  Pass();
  EXPECT_EQ(machine_->limits().all().at(0).retained_bytes(), 2004);
}

TEST_F(RetentionPassTest, ALimitStopsLargeVersionsThatPushOutSmallOnes) {
  Retain(20);
  Apply("limit_set { limit { name: 'l' prefix: 'k0' bytes_max: 2500 } counted_at: 1 }");
  for (int i = 0; i < 23; ++i) ASSERT_TRUE(Put(0, i < 20 ? 1 : 1000).ok());
  Pass();
  EXPECT_EQ(ErrorOf(Put(0, 999)), Error::kLimitReached);
  for (int i = 0; i < 23; ++i) ASSERT_TRUE(Put(1, 1000).ok());
  Apply("delete_range { key: 'k0' }");
}

TEST_F(RetentionPassTest, TheCostsOfARuleAndOfAWriteAreKnownInAdvance) {
  const auto expect_growth = [&](uint64_t expected, const auto& change) {
    const uint64_t before = machine_->size_bytes();
    change();
    EXPECT_LE(machine_->size_bytes() - before, expected);
    EXPECT_GE(machine_->size_bytes() - before, expected / 5 * 4);
  };
  Apply(ManyPuts("value: '" + std::string(300, 'v') + "'"));
  Compact();
  const std::string user(500, 'u');
  const std::string again = ManyPuts("ignore_value: true") + "header { username: '" + user + "' }";
  expect_growth(WriteCost(ParseCommand(again), user, Now()).value(), [&] { Apply(again); });
  expect_growth(BytesToRetain(Now(), "k").value(), [&] { Retain(5); });
  expect_growth(WriteCost(ParseCommand(again), user, Now()).value(), [&] { Apply(again); });
}

}  // namespace
}  // namespace store
