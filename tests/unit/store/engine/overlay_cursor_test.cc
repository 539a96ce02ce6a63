// SPDX-License-Identifier: Apache-2.0

#include "store/engine/overlay_cursor.h"

#include <map>
#include <memory>
#include <string>

#include "base/random.h"
#include "gtest/gtest.h"

namespace store {
namespace {

// An empty value stands for a delete.
using Pairs = std::map<std::string, std::string, std::less<>>;

// Serves as the layer, and as the base.
class MapCursor final : public Cursor {
 public:
  MapCursor(const Pairs* records, int* seeks) : records_(records), seeks_(seeks) {}

  void Seek(std::string_view target) override {
    ++*seeks_;
    at_ = records_->lower_bound(target);
  }
  void Next() override { ++at_; }
  bool Valid() const override { return at_ != records_->end(); }
  std::string_view key() const override { return at_->first; }
  std::string_view value() const override { return at_->second; }
  absl::Status status() const override { return absl::OkStatus(); }
  bool deleted() const { return value().empty(); }

 private:
  const Pairs* records_;
  int* seeks_;
  Pairs::const_iterator at_;
};

class OverlayCursorTest : public testing::Test {
 protected:
  OverlayCursor<MapCursor> NewCursor() {
    return {MapCursor(&layer_, &layer_seeks_), std::make_unique<MapCursor>(&base_, &base_seeks_)};
  }

  Pairs layer_;
  Pairs base_;
  int layer_seeks_ = 0;
  int base_seeks_ = 0;
};

TEST_F(OverlayCursorTest, SeeksDoNotRepeatASeekOfTheBase) {
  base_ = {{"x", "old"}};
  layer_ = {{"a", "new"}, {"b", "new"}, {"y", "new"}, {"z", "new"}};
  auto cursor = NewCursor();
  for (const char* key : {"a", "b", "x", "y", "z"}) {
    cursor.Seek(key);
    EXPECT_EQ(cursor.key(), key);
  }
  EXPECT_EQ(base_seeks_, 2);
}

TEST_F(OverlayCursorTest, AnyOrderOfMovesFindsTheMergedRecords) {
  base::Random random(1);
  const auto key = [&] { return std::string(1, static_cast<char>('a' + random.Below(8))); };
  for (int round = 0; round < 300; ++round) {
    base_.clear();
    layer_.clear();
    for (int i = 0; i < 4; ++i) base_[key()] = "old";
    for (int i = 0; i < 4; ++i) layer_[key()] = random.Chance(0.5) ? "new" : "";
    Pairs merged = layer_;
    merged.insert(base_.begin(), base_.end());
    std::erase_if(merged, [](const auto& record) { return record.second.empty(); });
    auto cursor = NewCursor();
    auto wanted = merged.end();
    for (int move = 0; move < 30; ++move) {
      if (wanted != merged.end() && random.Chance(0.3)) {
        cursor.Next();
        ++wanted;
      } else {
        const std::string target = key();
        cursor.Seek(target);
        wanted = merged.lower_bound(target);
      }
      ASSERT_EQ(cursor.Valid(), wanted != merged.end()) << "round " << round;
      if (!cursor.Valid()) continue;
      ASSERT_EQ(cursor.key(), wanted->first) << "round " << round;
      ASSERT_EQ(cursor.value(), wanted->second) << "round " << round;
    }
  }
}

}  // namespace
}  // namespace store
