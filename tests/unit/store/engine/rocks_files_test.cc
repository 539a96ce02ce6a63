// SPDX-License-Identifier: Apache-2.0
//
// Tests what RocksEngine does with files that are damaged, or that a newer build has written.

#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "store/engine/rocks_engine.h"
#include "store/engine/rocks_offline.h"
#include "store/engine/snapshot_files.h"
#include "tests/unit/store/file_damage.h"

namespace store {
namespace {

using ::testing::HasSubstr;

constexpr absl::StatusCode kDataLoss = absl::StatusCode::kDataLoss;

class RocksFilesTest : public testing::Test {
 protected:
  static constexpr int kKeysPerFile = 2000;

  // Leaves a closed state with three files in level 1.
  RocksFilesTest() {
    std::filesystem::remove_all(state_);
    std::filesystem::remove_all(copy_);
    Open();
    for (const char* prefix : {"b", "c", "d"}) {
      for (int i = 0; i < kKeysPerFile; ++i) Put(absl::StrCat(prefix, i));
      engine_->Flush();
    }
    engine_.reset();
    MoveFilesDown(state_);
    EXPECT_EQ(FilesNamed(state_, ".sst").size(), 3U);
  }

  void Open() { engine_ = RocksEngine::Open({.directory = state_}).value(); }
  void Put(const std::string& key) {
    const WriteOperation operation{Family::kPresence, false, key, key};
    engine_->Write({&operation, 1});
  }
  // Makes RocksDB merge all files, on its own thread.
  void WriteOverlappingFiles() {
    for (int i = 0; i < 4; ++i) {
      Put("a");
      Put("z");
      engine_->Flush();
    }
  }
  std::string Table(size_t number) const { return FilesNamed(state_, ".sst").at(number); }

  // The bytes of the rest of the pass.
  absl::StatusOr<uint64_t> ScrubAll() {
    uint64_t bytes = 0;
    while (true) {
      const absl::StatusOr<Scrubbed> done = engine_->ScrubStep(4096);
      if (!done.ok()) return done.status();
      EXPECT_LT(done->bytes, 2 * 4096U);
      bytes += done->bytes;
      if (done->ends_pass) return bytes;
    }
  }

  std::map<std::string, uint32_t> Checksums(const std::string& directory) {
    std::map<std::string, uint32_t> checksums;
    const auto listed = ListSnapshotFiles(&files_, directory);
    for (const SnapshotFile& file : listed.value()) checksums[file.name] = file.crc;
    return checksums;
  }

  const std::string state_ = testing::TempDir() + "/files-state";
  const std::string copy_ = testing::TempDir() + "/files-copy";
  base::PosixFileSystem files_;
  std::unique_ptr<Engine> engine_;
};

TEST_F(RocksFilesTest, AFlushDoesNotEndWithAnEarlierOneOfRocksDb) {
  RocksOptions options{.directory = state_};
  options.family_write_buffer_bytes = 64 << 10;
  engine_ = RocksEngine::Open(options).value();
  const std::string large(options.family_write_buffer_bytes * 2, 'x');
  for (int round = 0; round < 20; ++round) {
    const std::string key = absl::StrCat("last", round);
    const WriteOperation full[] = {{Family::kDatum, false, key, large},
                                   {Family::kLease, false, key, large},
                                   {Family::kApplied, false, "first", ""}};
    engine_->Write(full);
    // This write starts the flush of the full buffers.
    const WriteOperation last{Family::kApplied, false, key, ""};
    engine_->Write({&last, 1});
    engine_->Flush();
    ASSERT_TRUE(engine_->GetPersisted(Family::kApplied, key, [](auto) {}).value()) << round;
  }
}

TEST_F(RocksFilesTest, AScanReportsADamagedFirstBlockOfALaterFile) {
  ASSERT_TRUE(FlipBit(Table(1), 50));
  Open();
  const std::unique_ptr<Cursor> cursor = engine_->NewCursor(Family::kPresence, "");
  int keys = 0;
  for (cursor->Seek(""); cursor->Valid(); cursor->Next()) ++keys;
  EXPECT_EQ(keys, kKeysPerFile);
  EXPECT_EQ(cursor->status().code(), kDataLoss);
}

TEST_F(RocksFilesTest, ACompactionOfRocksDbReportsADamagedFirstBlockOfALaterFile) {
  const std::string damaged = Table(1);
  ASSERT_TRUE(FlipBit(damaged, 50));
  Open();
  WriteOverlappingFiles();
  while (engine_->damage().ok() && std::filesystem::exists(damaged)) std::this_thread::yield();
  EXPECT_EQ(engine_->damage().code(), kDataLoss);
  EXPECT_TRUE(std::filesystem::exists(damaged));
}

TEST_F(RocksFilesTest, ADamagedFileOfACheckpointIsNotSent) {
  Open();
  ASSERT_TRUE(FlipBit(Table(1), 5000));
  ASSERT_TRUE(engine_->Checkpoint(copy_).ok());
  base::PosixFileSystem files;
  absl::Status made;
  const std::vector<SnapshotFile> manifest = ListSnapshotFiles(&files, copy_).value();
  for (const SnapshotFile& file : manifest) {
    made.Update(SnapshotSource::Open(&files, copy_, file)->Read(file.length).status());
  }
  EXPECT_EQ(made.code(), kDataLoss);
  EXPECT_THAT(std::string(made.message()), HasSubstr(std::filesystem::path(Table(1)).filename()));
}

// Some of these bits are in the length of a record.
TEST_F(RocksFilesTest, ACheckpointWithADamagedManifestIsRefused) {
  Open();
  const std::string manifest = FilesNamed(state_, "MANIFEST").at(0);
  const uint64_t last_record = std::filesystem::file_size(manifest);
  Put("z");
  engine_->Flush();
  for (uint64_t offset = last_record; offset < last_record + 8; ++offset) {
    ASSERT_TRUE(FlipBit(manifest, offset, 5));
    EXPECT_EQ(engine_->Checkpoint(copy_).code(), kDataLoss) << offset - last_record;
    ASSERT_TRUE(FlipBit(manifest, offset, 5));
    std::filesystem::remove_all(copy_);
  }
  EXPECT_TRUE(engine_->Checkpoint(copy_).ok());
}

TEST_F(RocksFilesTest, ASnapshotHasTheChecksumsOfTheFilesAsTheyWereChecked) {
  Open();
  ASSERT_TRUE(engine_->Checkpoint(copy_).ok());
  const auto sent = Checksums(copy_);
  const std::string table = std::filesystem::path(Table(0)).filename();
  EXPECT_EQ(sent.at(table), Checksums(state_).at(table));
  EXPECT_FALSE(sent.contains("checked"));
  ASSERT_TRUE(FlipBit(copy_ + "/" + table, 50));
  EXPECT_EQ(Checksums(copy_), sent);
}

TEST_F(RocksFilesTest, AScrubReadsEachByteOnceInAPass) {
  Open();
  uint64_t bytes = 0;
  for (size_t i = 0; i < 3; ++i) bytes += std::filesystem::file_size(Table(i));
  EXPECT_EQ(ScrubAll().value(), bytes);
  EXPECT_EQ(ScrubAll().value(), bytes);
}

TEST_F(RocksFilesTest, AScrubFindsFlippedBitsAndShortOrMissingFiles) {
  Open();
  const std::string table = Table(1);
  const uint64_t bytes = std::filesystem::file_size(table);
  for (const uint64_t offset : {uint64_t{0}, bytes / 2, bytes - 1}) {
    ASSERT_TRUE(FlipBit(table, offset));
    EXPECT_EQ(ScrubAll().status().code(), kDataLoss) << offset;
    ASSERT_TRUE(FlipBit(table, offset));
    EXPECT_TRUE(ScrubAll().ok());
  }
  std::filesystem::resize_file(table, bytes - 1);
  EXPECT_EQ(ScrubAll().status().code(), kDataLoss);
  std::filesystem::remove(table);
  EXPECT_EQ(ScrubAll().status().code(), kDataLoss);
}

TEST_F(RocksFilesTest, AScrubSkipsFilesThatACompactionHasReplaced) {
  Open();
  const std::string replaced = Table(0);
  ASSERT_FALSE(engine_->ScrubStep(1).value().ends_pass);
  WriteOverlappingFiles();
  while (std::filesystem::exists(replaced)) std::this_thread::yield();
  EXPECT_TRUE(ScrubAll().ok());
}

TEST_F(RocksFilesTest, FilesWithoutAChecksumAreCheckedBlockByBlock) {
  RewriteWithoutChecksums(state_);
  Open();
  EXPECT_TRUE(ScrubAll().ok());
  EXPECT_TRUE(engine_->Checkpoint(copy_).ok());
  std::filesystem::remove_all(copy_);
  ASSERT_TRUE(FlipBit(Table(0), 5000));
  EXPECT_THAT(ScrubAll().status().ToString(), HasSubstr("block checksum mismatch"));
  EXPECT_EQ(engine_->Checkpoint(copy_).code(), kDataLoss);
}

TEST_F(RocksFilesTest, AnUnknownFamilyIsNewerAndNoFileChanges) {
  AddFamily(state_, "future");
  const auto before = Checksums(state_);
  const absl::Status opened = RocksEngine::Open({.directory = state_}).status();
  EXPECT_EQ(opened.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(opened.message()),
              AllOf(HasSubstr(state_), HasSubstr("future"), HasSubstr("A newer Datum wrote")));
  EXPECT_EQ(RocksEngine::CheckNotNewer(state_), opened);
  EXPECT_EQ(Checksums(state_), before);
}

TEST_F(RocksFilesTest, AWholeMissingOrDamagedStateIsNotNewer) {
  EXPECT_TRUE(RocksEngine::CheckNotNewer(state_).ok());
  EXPECT_TRUE(RocksEngine::CheckNotNewer(copy_).ok());
  EXPECT_FALSE(std::filesystem::exists(copy_));
  ASSERT_TRUE(FlipBit(FilesNamed(state_, "MANIFEST").at(0), 30));
  EXPECT_TRUE(RocksEngine::CheckNotNewer(state_).ok());
}

}  // namespace
}  // namespace store
