// SPDX-License-Identifier: Apache-2.0

#include "store/engine/rocks_engine.h"
#include "store/engine/rocks_checksum.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <latch>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"
#include "store/engine/rocks_offline.h"
#include "store/format/keys.h"
#include "tests/unit/store/file_damage.h"

namespace store {
namespace {

std::string Directory(const std::string& name) {
  const std::string directory = std::string(std::getenv("TEST_TMPDIR")) + "/" + name;
  std::filesystem::remove_all(directory);
  return directory;
}

absl::StatusOr<std::unique_ptr<Engine>> Open(const std::string& directory) {
  RocksOptions options;
  options.directory = directory;
  return RocksEngine::Open(options);
}

std::string ValueOf(const Reader& reader, Family family, std::string_view key) {
  std::string value = "(none)";
  EXPECT_TRUE(reader.Get(family, key, [&](std::string_view bytes) { value = bytes; }).ok());
  return value;
}

void Put(Engine* engine, Family family, std::string_view key, std::string_view value) {
  const WriteOperation operation{family, false, key, value};
  engine->Write({&operation, 1});
}

TEST(RocksEngineTest, AFlushCountsOnlyAfterItsCallback) {
  const std::string directory = Directory("flushed");
  std::string crashed;
  const auto crash = [&] { std::filesystem::copy(directory, crashed = Directory("crashed")); };
  const auto engine = RocksEngine::Open({.directory = directory, .before_durable = crash}).value();
  Put(engine.get(), Family::kDatum, "a", "1");
  engine->Flush();
  ASSERT_FALSE(crashed.empty());
  EXPECT_EQ(ValueOf(*Open(crashed).value(), Family::kDatum, "a"), "(none)");
  crash();
  EXPECT_EQ(ValueOf(*Open(crashed).value(), Family::kDatum, "a"), "1");
}

TEST(RocksEngineTest, TablesThatAreWrittenPastTheCacheHaveTheirValuesAndChecksums) {
  const std::string directory = Directory("direct");
  auto engine = RocksEngine::Open({.directory = directory, .direct_bytes = 8 << 10}).value();
  engine->NoteValuesCached(true);
  base::Random random(1);
  std::vector<std::string> values(200);
  for (size_t i = 0; i < values.size(); ++i) {
    for (uint64_t left = random.Below(10'000); left > 0; --left) values[i] += random.Below(256);
    Put(engine.get(), Family::kValue, RevisionKey({static_cast<int64_t>(i), 0}), values[i]);
    if (random.Chance(0.1)) engine->Flush();
  }
  engine->Flush();
  engine.reset();
  engine = Open(directory).value();
  EXPECT_TRUE(engine->CheckFiles().ok());
  EXPECT_GT(engine->ScrubStep(1 << 30).value().bytes, 0);
  for (size_t i = 0; i < values.size(); ++i) {
    const std::string key = RevisionKey({static_cast<int64_t>(i), 0});
    EXPECT_TRUE(ValueOf(*engine, Family::kValue, key) == values[i]) << i;
  }
}

TEST(RocksEngineTest, ManyDeletesFreeTheFilesOfDatumsAndOfTombstones) {
  const std::unique_ptr<Engine> engine = Open(Directory("deletes")).value();
  for (const bool is_delete : {false, true}) {
    for (int i = 0; i < 10'000; ++i) {
      const std::string key = std::to_string(i);
      const WriteOperation operation{Family::kDatum, is_delete, key, key};
      engine->Write({&operation, 1});
    }
    engine->Flush();
    ASSERT_TRUE(is_delete || engine->EstimateBytes(Family::kDatum, "", "") > 0);
  }
  // RocksDB compacts on its own thread. The test times out if anything is left.
  while (engine->EstimateBytes(Family::kDatum, "", "") > 0) std::this_thread::yield();
}

TEST(RocksEngineTest, TheCacheOfBlocksIsEmptiedWhenMostFilesAreGone) {
  const std::string directory = Directory("shrinks");
  const std::unique_ptr<Engine> engine = Open(directory).value();
  Put(engine.get(), Family::kDatum, "stays", "1");
  engine->Flush();
  ASSERT_EQ(ValueOf(*engine, Family::kDatum, "stays"), "1");
  // From now on, only the cache has a good copy of that block.
  ASSERT_TRUE(FlipBit(FilesNamed(directory, ".sst").at(0), 0));
  for (int i = 1; i < 10'000; ++i) Put(engine.get(), Family::kRevision, RevisionKey({i, 0}), "x");
  engine->Flush();
  const auto tidy_and_read = [&] {
    while (engine->TidyStep(UINT64_MAX)) continue;
    return engine->Get(Family::kDatum, "stays", [](std::string_view) {}).status().code();
  };
  EXPECT_EQ(tidy_and_read(), absl::StatusCode::kOk);
  engine->DropKeysBelow(Family::kRevision, RevisionKey({10'000, 0}));
  EXPECT_EQ(tidy_and_read(), absl::StatusCode::kDataLoss);
}

// Some reads begin before the compaction ends, and end after it.
void CompactDuringReads(Engine* engine, Family family, std::string_view key) {
  constexpr int kReaders = 4;
  std::latch reading(kReaders);
  std::vector<std::jthread> readers(kReaders);
  for (std::jthread& reader : readers) {
    reader = std::jthread([&](const std::stop_token& stop) {
      reading.count_down();
      while (!stop.stop_requested()) EXPECT_NE(ValueOf(*engine, family, key), "(none)");
    });
  }
  reading.wait();
  engine->Compact(family, UINT64_MAX);
}

TEST(RocksEngineTest, ReplacedFilesLeaveTheDiskAlthoughAReadOutlivedTheirCompaction) {
  const std::string directory = Directory("outlived");
  const auto is_table = [](const std::string& path) { return !path.ends_with(".trash"); };
  const auto tables = [&] {
    return std::ranges::count_if(FilesNamed(directory, ".sst"), is_table);
  };
  for (int round = 0; round < 20; ++round) {
    const std::unique_ptr<Engine> engine = Open(directory).value();
    Put(engine.get(), Family::kDatum, "a", std::to_string(round));
    CompactDuringReads(engine.get(), Family::kDatum, "a");
    // The compaction's thread may still be deleting files.
    for (int steps = 0; engine->TidyStep(/*room_bytes=*/0) || tables() > 1; ++steps) {
      ASSERT_LT(steps, 500'000) << tables() << " files are left in round " << round;
      std::this_thread::yield();
    }
    EXPECT_EQ(ValueOf(*engine, Family::kDatum, "a"), std::to_string(round));
  }
}

TEST(RocksEngineTest, TheFamiliesOfFormat3ExistOnlyAfterTheirFirstWrite) {
  const std::string directory = Directory("late-families");
  const auto has_values = [&] { return std::ranges::count(FamiliesOf(directory), "value") == 1; };
  std::unique_ptr<Engine> engine = Open(directory).value();
  const auto before = engine->NewView();
  EXPECT_EQ(ValueOf(*engine, Family::kValue, "a"), "(none)");
  EXPECT_TRUE(engine->Extents(Family::kValue).value().empty());
  EXPECT_FALSE(engine->TidyStep(UINT64_MAX));
  EXPECT_FALSE(has_values());
  Put(engine.get(), Family::kValue, "a", "1");
  engine->Flush();
  EXPECT_TRUE(has_values());
  EXPECT_EQ(ValueOf(*before, Family::kValue, "a"), "(none)");
}

TEST(RocksEngineTest, EraseRemovesExactlyItsKeysAndDurably) {
  const std::string directory = Directory("erase");
  std::unique_ptr<Engine> engine = Open(directory).value();
  for (const std::string file : {"acd", "ghi"}) {
    for (const char key : file)
      Put(engine.get(), Family::kValue, {&key, 1}, std::string(1000, key));
    engine->Flush();
  }
  EXPECT_EQ(engine->Extents(Family::kValue).value().at(1).value_bytes, 3000u);
  // The first keys look like the whole of the first file: the same number, and the same bounds.
  for (const auto& keys : {std::vector<std::string>{"a", "b", "d"}, {"g", "h", "i"}}) {
    while (!engine->Erase(Family::kValue, keys).value()) std::this_thread::yield();
  }
  engine.reset();
  engine = Open(directory).value();
  const std::vector<Extent> left = engine->Extents(Family::kValue).value();
  ASSERT_EQ(left.size(), 1u);
  EXPECT_EQ(left[0].first + left[0].last, "cc");
  EXPECT_EQ(ValueOf(*engine, Family::kValue, "c"), std::string(1000, 'c'));
}

TEST(RocksEngineTest, OnlyFlushedDataSurvivesAClose) {
  const std::string directory = Directory("survive");
  {
    auto engine = Open(directory);
    ASSERT_TRUE(engine.ok()) << engine.status();
    Put(engine->get(), Family::kDatum, "a", "flushed");
    (*engine)->Flush();
    Put(engine->get(), Family::kDatum, "a", "lost");
    EXPECT_EQ(ValueOf(**engine, Family::kDatum, "a"), "lost");
  }
  auto engine = Open(directory);
  ASSERT_TRUE(engine.ok()) << engine.status();
  EXPECT_EQ(ValueOf(**engine, Family::kDatum, "a"), "flushed");
}

TEST(RocksEngineTest, PersistedReadsSeeTheLastFlush) {
  auto engine = Open(Directory("persisted"));
  ASSERT_TRUE(engine.ok()) << engine.status();
  Put(engine->get(), Family::kApplied, "position", "1");
  (*engine)->Flush();
  Put(engine->get(), Family::kApplied, "position", "2");
  std::string persisted;
  auto found = (*engine)->GetPersisted(Family::kApplied, "position",
                                       [&](std::string_view bytes) { persisted = bytes; });
  ASSERT_TRUE(found.ok());
  EXPECT_EQ(persisted, "1");
}

TEST(RocksEngineTest, EstimatesTheNumberOfRecords) {
  auto engine = Open(Directory("estimate"));
  ASSERT_TRUE(engine.ok()) << engine.status();
  for (int i = 0; i < 100; ++i) {
    Put(engine->get(), Family::kPresence, "key" + std::to_string(i), "");
  }
  const WriteOperation removal{Family::kPresence, true, "key7", ""};
  (*engine)->Write({&removal, 1});
  EXPECT_NEAR(static_cast<double>((*engine)->EstimateRecords(Family::kPresence)), 99, 2);
  (*engine)->Flush();
  EXPECT_NEAR(static_cast<double>((*engine)->EstimateRecords(Family::kPresence)), 99, 2);
  EXPECT_EQ((*engine)->EstimateRecords(Family::kDatum), 0u);
}

TEST(RocksEngineTest, ASecondOpenIsRefused) {
  const std::string directory = Directory("locked");
  auto engine = Open(directory);
  ASSERT_TRUE(engine.ok()) << engine.status();
  auto second = Open(directory);
  ASSERT_FALSE(second.ok());
  EXPECT_NE(std::string(second.status().message()).find(directory), std::string::npos);
}

TEST(RocksEngineTest, AFileIsNotADirectory) {
  const std::string path = Directory("file");
  std::ofstream(path) << "not a database";
  EXPECT_FALSE(Open(path).ok());
}

TEST(RocksEngineTest, ACheckpointHasAllWrites) {
  const std::string directory = Directory("checkpoint-from");
  const std::string copy = Directory("checkpoint-to");
  auto engine = Open(directory);
  ASSERT_TRUE(engine.ok()) << engine.status();
  Put(engine->get(), Family::kDatum, "a", "1");
  Put(engine->get(), Family::kApplied, "position", "7");
  const absl::Status made = (*engine)->Checkpoint(copy);
  ASSERT_TRUE(made.ok()) << made;
  Put(engine->get(), Family::kDatum, "a", "2");
  auto opened = Open(copy);
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_EQ(ValueOf(**opened, Family::kDatum, "a"), "1");
  EXPECT_EQ(ValueOf(**opened, Family::kApplied, "position"), "7");
  EXPECT_FALSE((*engine)->Checkpoint(copy).ok()) << "the directory exists";
}

int64_t CountBelow(const Engine& engine, std::string_view bound) {
  const auto cursor = engine.NewCursor(Family::kRevision, bound);
  int64_t count = 0;
  for (cursor->Seek({}); cursor->Valid(); cursor->Next()) ++count;
  EXPECT_TRUE(cursor->status().ok()) << cursor->status();
  return count;
}

TEST(RocksEngineTest, DropsRemoveOnlyRecordsBelowTheBound) {
  auto opened = Open(Directory("drop"));
  ASSERT_TRUE(opened.ok()) << opened.status();
  Engine* const engine = opened->get();
  constexpr int64_t kFileRecords = 200;
  int64_t last = 0;
  const auto write_some = [&] {
    for (int64_t i = 0; i < kFileRecords; ++i) {
      Put(engine, Family::kRevision, RevisionKey({++last, 0}), std::string(500, 'v'));
    }
    engine->Flush();
  };
  for (int i = 0; i < 5; ++i) write_some();
  const std::string bound = RevisionKey({700, 0});
  engine->DropKeysBelow(Family::kRevision, bound);
  for (int i = 0; i < 300 && CountBelow(*engine, bound) >= kFileRecords; ++i) {
    write_some();
    engine->TidyStep(UINT64_MAX);
  }
  const int64_t left_below = CountBelow(*engine, bound);
  EXPECT_LT(left_below, kFileRecords);
  EXPECT_EQ(CountBelow(*engine, {}), last - 699 + left_below);
}

TEST(RocksEngineTest, TombstonesAreDroppedByTheirValue) {
  auto opened = Open(Directory("drop-values"));
  ASSERT_TRUE(opened.ok()) << opened.status();
  Engine* const engine = opened->get();
  Put(engine, Family::kDeleted, "old", RevisionKey({5, 0}));
  Put(engine, Family::kDeleted, "new", RevisionKey({10, 0}));
  engine->Flush();
  engine->DropValuesBelow(Family::kDeleted, RevisionKey({10, 0}));
  for (int i = 0; i < 300 && ValueOf(*engine, Family::kDeleted, "old") != "(none)"; ++i) {
    // A key next to the others makes the file part of a compaction.
    Put(engine, Family::kDeleted, "o", RevisionKey({11, i}));
    Put(engine, Family::kDeleted, "p", RevisionKey({11, i}));
    engine->Flush();
  }
  EXPECT_EQ(ValueOf(*engine, Family::kDeleted, "old"), "(none)");
  EXPECT_EQ(ValueOf(*engine, Family::kDeleted, "new"), RevisionKey({10, 0}));
}

TEST(RocksChecksumTest, EqualsThatOfRocksDb) {
  const auto checksum = [](rocksdb::FileChecksumGenFactory* factory) {
    const auto generator = factory->CreateFileChecksumGenerator({});
    const std::string bytes = "a file in two parts";
    generator->Update(bytes.data(), 7);
    generator->Update(bytes.data() + 7, bytes.size() - 7);
    generator->Finalize();
    return generator->Name() + generator->GetChecksum();
  };
  EXPECT_EQ(checksum(NewFileChecksums().get()),
            checksum(rocksdb::GetFileChecksumGenCrc32cFactory().get()));
}

// Creates the files of a state with a few hundred flushed records.
std::string FilledDirectory(const std::string& name) {
  const std::string directory = Directory(name);
  auto engine = Open(directory);
  EXPECT_TRUE(engine.ok()) << engine.status();
  for (int i = 0; i < 500; ++i) {
    Put(engine->get(), Family::kDatum, "key" + std::to_string(i), std::string(100, 'v'));
  }
  (*engine)->Flush();
  return directory;
}

std::vector<std::filesystem::path> FilesWith(const std::string& directory,
                                             const std::string& part) {
  std::vector<std::filesystem::path> found;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    if (entry.path().filename().string().find(part) != std::string::npos) {
      found.push_back(entry.path());
    }
  }
  return found;
}

void Overwrite(const std::filesystem::path& path, int64_t offset, const std::string& bytes) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekp(offset);
  file << bytes;
}

TEST(RocksEngineTest, ADamagedBlockIsReportedAndNeverReturned) {
  const std::string directory = FilledDirectory("block");
  for (const auto& path : FilesWith(directory, ".sst")) Overwrite(path, 200, "damage");
  auto engine = Open(directory);
  ASSERT_TRUE(engine.ok()) << engine.status();
  const auto found = (*engine)->Get(Family::kDatum, "key0", [](std::string_view) { FAIL(); });
  EXPECT_EQ(found.status().code(), absl::StatusCode::kDataLoss) << found.status();
  const auto cursor = (*engine)->NewCursor(Family::kDatum, "");
  cursor->Seek("");
  EXPECT_FALSE(cursor->Valid());
  EXPECT_EQ(cursor->status().code(), absl::StatusCode::kDataLoss);
}

TEST(RocksEngineTest, ATruncatedFileOfARunningEngineIsDetected) {
  const std::string directory = FilledDirectory("cut");
  auto engine = Open(directory);
  ASSERT_TRUE(engine.ok()) << engine.status();
  EXPECT_TRUE((*engine)->CheckFiles().ok());
  const std::string file = FilesWith(directory, ".sst").at(0);
  std::filesystem::resize_file(file, std::filesystem::file_size(file) - 1);
  const absl::Status found = (*engine)->CheckFiles();
  EXPECT_EQ(found.code(), absl::StatusCode::kDataLoss) << found;
}

TEST(RocksEngineTest, AnIncompleteDirectoryIsDataLoss) {
  const std::string no_table = FilledDirectory("no_table");
  std::filesystem::remove(FilesWith(no_table, ".sst").at(0));
  EXPECT_EQ(Open(no_table).status().code(), absl::StatusCode::kDataLoss) << Open(no_table).status();

  const std::string manifest = FilledDirectory("manifest");
  Overwrite(FilesWith(manifest, "MANIFEST").at(0), 30, "damage");
  EXPECT_EQ(Open(manifest).status().code(), absl::StatusCode::kDataLoss);

  const std::string no_manifest = FilledDirectory("no_manifest");
  std::filesystem::remove(FilesWith(no_manifest, "MANIFEST").at(0));
  EXPECT_EQ(Open(no_manifest).status().code(), absl::StatusCode::kDataLoss)
      << Open(no_manifest).status();
}

TEST(RocksEngineTest, ADirectoryInUseIsNotDataLoss) {
  const std::string directory = FilledDirectory("locked");
  auto engine = Open(directory);
  ASSERT_TRUE(engine.ok());
  EXPECT_EQ(Open(directory).status().code(), absl::StatusCode::kInternal);
}

// After another state has replaced this one, its files are deleted. Existing readers can continue.
// Errors of its background work are not reported.
TEST(RocksEngineTest, ARetiredEngineCanStillBeRead) {
  const std::string directory = FilledDirectory("retired");
  auto engine = Open(directory);
  ASSERT_TRUE(engine.ok());
  Put(engine->get(), Family::kDatum, "late", "1");
  const std::shared_ptr<const Reader> view = (*engine)->NewView();
  (*engine)->Retire();
  std::filesystem::remove_all(directory);
  (*engine)->Flush();
  Put(engine->get(), Family::kDatum, "late", "2");
  EXPECT_TRUE((*engine)->damage().ok());
  engine->reset();
  EXPECT_EQ(ValueOf(*view, Family::kDatum, "late"), "1");
  EXPECT_EQ(ValueOf(*view, Family::kDatum, "key7"), std::string(100, 'v'));
}

}  // namespace
}  // namespace store
