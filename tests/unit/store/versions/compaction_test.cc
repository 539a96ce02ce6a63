// SPDX-License-Identifier: Apache-2.0
//
// Tests which records a compaction leaves in the families, and what readers see while it works.

#include "store/versions/compaction.h"

#include <memory>
#include <optional>
#include <string>

#include "gtest/gtest.h"
#include "store/engine/memory_engine.h"
#include "store/format/errors.h"
#include "store/kv/change_writer.h"
#include "store/versions/key_space.h"

namespace store {
namespace {

class CompactionTest : public ::testing::Test {
 protected:
  int64_t Put(const std::string& key, const std::string& value) {
    return Write([&](ChangeWriter* writer) {
      Prior prior;
      EXPECT_TRUE(writer->ReadPrior(key, false, &prior).ok());
      EXPECT_TRUE(writer->Put(key, value, 0, prior).ok());
    });
  }

  int64_t Delete(const std::string& key) {
    return Write([&](ChangeWriter* writer) {
      Prior prior;
      EXPECT_TRUE(writer->ReadPrior(key, false, &prior).ok());
      ASSERT_TRUE(writer->Delete(key, prior).ok());
    });
  }

  template <typename Change>
  int64_t Write(Change change) {
    PendingWrites pending(&engine_);
    ChangeWriter writer(&pending, &numbers_);
    writer.Begin();
    change(&writer);
    writer.End();
    engine_.Write(pending.operations());
    return numbers_.revision;
  }

  void Compact(int64_t revision) {
    numbers_.compact_revision = revision;
    numbers_.compacted_at = numbers_.revision;
    compaction_.Request(revision, numbers_.revision);
    compaction_.NoteKeptAfter(numbers_.revision);
  }

  void Finish() {
    while (true) {
      auto more = compaction_.Step(1);
      ASSERT_TRUE(more.ok()) << more.status();
      if (!*more) return;
    }
  }

  // The value at this revision; "-" if there is none.
  absl::StatusOr<std::string> ValueAt(const Reader& state, const std::string& key, int64_t at) {
    std::string value = "-";
    const KeySpace keys(&state, History(&engine_, compaction_.dropped_to()));
    auto found = keys.Get(key, at, [&](const Datum& datum) { value = datum.value; });
    if (!found.ok()) return found.status();
    return value;
  }

  std::string ValueAt(const std::string& key, int64_t at) {
    auto value = ValueAt(engine_, key, at);
    EXPECT_TRUE(value.ok()) << value.status();
    return value.ok() ? *value : "";
  }

  int64_t Records(Family family) {
    int64_t count = 0;
    const auto cursor = engine_.NewCursor(family, {});
    for (cursor->Seek({}); cursor->Valid(); cursor->Next()) ++count;
    return count;
  }

  const std::shared_ptr<MemoryDisk> disk_ = std::make_shared<MemoryDisk>();
  MemoryEngine engine_{disk_};
  AppliedRecord numbers_;
  Compaction compaction_{&engine_, kNeverCompacted};
};

TEST_F(CompactionTest, KeepsVersionsThatWereReplacedLater) {
  Put("a", "a2");  // 2
  Put("a", "a3");  // 3
  Put("b", "b4");  // 4
  Delete("b");     // 5
  Put("a", "a6");  // 6
  Compact(5);
  Put("c", "c7");  // 7
  Finish();
  EXPECT_EQ(compaction_.dropped_to()->load(), 5);
  EXPECT_EQ(ValueAt("a", 5), "a3");
  EXPECT_EQ(ValueAt("b", 5), "-");
  EXPECT_EQ(ValueAt("a", 6), "a6");
  EXPECT_EQ(Records(Family::kRevision), 3) << "revisions 5, 6 and 7: a watcher may start at 5";
  EXPECT_EQ(Records(Family::kKept), 1);
  EXPECT_EQ(Records(Family::kDeleted), 0);
}

TEST_F(CompactionTest, ALaterWriteKeepsTheVersionThatItReplaces) {
  Put("a", "a2");
  Compact(2);
  Finish();
  Put("a", "a3");
  EXPECT_EQ(Records(Family::kKept), 1);
  EXPECT_EQ(ValueAt("a", 2), "a2");
  Compact(3);
  Finish();
  EXPECT_EQ(Records(Family::kKept), 0) << "revisions below 3 cannot be read any more";
}

TEST_F(CompactionTest, ACompactionToThePreviousRoundReadsNoChanges) {
  for (int i = 2; i <= 10; ++i) Put("a", "a" + std::to_string(i));
  Compact(5);
  Finish();
  for (int i = 11; i <= 100; ++i) Put("a", "a" + std::to_string(i));
  Compact(10);
  ASSERT_TRUE(compaction_.Step(1).ok());
  ASSERT_TRUE(compaction_.Step(1).ok());
  EXPECT_EQ(compaction_.dropped_to()->load(), 10);
  EXPECT_EQ(ValueAt("a", 10), "a10");
}

TEST_F(CompactionTest, EveryRevisionReadsTheSameAtEachStep) {
  for (int i = 2; i <= 20; ++i) Put("a", "a" + std::to_string(i));
  Compact(10);
  for (int i = 21; i <= 25; ++i) Put("a", "a" + std::to_string(i));
  for (bool more = true; more;) {
    for (int at = 10; at <= 25; ++at) EXPECT_EQ(ValueAt("a", at), "a" + std::to_string(at));
    auto stepped = compaction_.Step(3);
    ASSERT_TRUE(stepped.ok());
    more = *stepped;
  }
}

TEST_F(CompactionTest, AnOldViewCanStillRead) {
  Put("a", "a2");
  Put("a", "a3");
  Put("a", "a4");
  const auto view = engine_.NewView();
  Compact(3);
  Finish();
  Put("a", "a5");
  EXPECT_EQ(*ValueAt(*view, "a", 4), "a4");
  EXPECT_EQ(*ValueAt(*view, "a", 3), "a3") << "the view has neither the copy nor the original";
}

TEST_F(CompactionTest, ReadersKeepTheirVersionsButOverlappingOnesDoNotStopAllDrops) {
  Put("a", "a2");
  Delete("a");  // 3
  Put("b", "b4");
  const auto view = engine_.NewView();
  auto first = compaction_.Pin(kNeverCompacted);
  Compact(3);
  auto second = compaction_.Pin(3);
  Finish();
  EXPECT_EQ(*ValueAt(*view, "a", 2), "a2");
  Compact(4);
  const auto third = compaction_.Pin(4);
  first.reset();
  Finish();
  EXPECT_EQ(compaction_.dropped_to()->load(), 3);
  second.reset();
  Finish();
  EXPECT_EQ(compaction_.dropped_to()->load(), 4);
}

TEST_F(CompactionTest, ASecondCompactionMayBeginBeforeTheFirstIsDone) {
  for (int i = 2; i <= 12; ++i) Put(i % 2 == 0 ? "a" : "b", std::to_string(i));
  Compact(4);
  ASSERT_TRUE(compaction_.Step(2).ok());
  Put("a", "13");
  Compact(9);
  Put("b", "14");
  Finish();
  EXPECT_EQ(compaction_.dropped_to()->load(), 9);
  EXPECT_EQ(ValueAt("a", 9), "8");
  EXPECT_EQ(ValueAt("b", 9), "9");
  EXPECT_EQ(ValueAt("b", 13), "11");
}

TEST_F(CompactionTest, NothingIsDroppedIfTheFlushFails) {
  Put("a", "a2");
  Compact(Put("a", "a3"));
  ASSERT_TRUE(compaction_.Step(10).value());
  disk_->DamageWrites();
  EXPECT_EQ(compaction_.Step(10).status().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(Records(Family::kRevision), 2);
}

TEST_F(CompactionTest, AMissingVersionIsDataLoss) {
  Put("a", "a2");
  Put("a", "a3");
  engine_.DropKeysBelow(Family::kRevision, RevisionKey({3, 0}));
  EXPECT_EQ(ValueAt(engine_, "a", 2).status().code(), absl::StatusCode::kDataLoss);
  Compact(2);
  ASSERT_TRUE(compaction_.Step(100).ok()) << "the scan only finds the version's revision";
  absl::StatusOr<bool> more = compaction_.Step(10);
  EXPECT_EQ(more.status().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(compaction_.dropped_to()->load(), kNeverCompacted) << "no versions are dropped";
}

}  // namespace
}  // namespace store
