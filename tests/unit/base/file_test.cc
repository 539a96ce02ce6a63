// SPDX-License-Identifier: Apache-2.0
//
// Tests that both file systems must pass.

#include "base/file.h"

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>

#include "base/random.h"
#include "base/simulated_file.h"
#include "gtest/gtest.h"

namespace base {
namespace {

std::unique_ptr<FileSystem> MakeFileSystem(bool simulated) {
  if (simulated) return std::make_unique<SimulatedFileSystem>();
  return std::make_unique<PosixFileSystem>();
}

class FileTest : public testing::TestWithParam<bool> {
 protected:
  FileTest() : files_(MakeFileSystem(GetParam())) {
    std::filesystem::remove_all(directory_);
    EXPECT_TRUE(files_->MakeDirectory(directory_).ok());
  }
  ~FileTest() override { std::filesystem::remove_all(directory_); }

  std::string Path(const std::string& name) const { return directory_ + "/" + name; }

  const std::string directory_ = testing::TempDir() + "file_test";
  const std::unique_ptr<FileSystem> files_;
};

TEST_P(FileTest, WrittenDataIsRead) {
  auto file = files_->Open(Path("a"), true);
  ASSERT_TRUE(file.ok()) << file.status();
  ASSERT_TRUE((*file)->WriteAt(0, "hello world").ok());
  ASSERT_TRUE((*file)->WriteAt(6, "there").ok());
  ASSERT_TRUE((*file)->Sync().ok());
  EXPECT_EQ((*file)->ReadAt(0, 100).value(), "hello there");
  EXPECT_EQ((*file)->ReadAt(6, 2).value(), "th");
  EXPECT_EQ((*file)->ReadAt(11, 5).value(), "");
  EXPECT_EQ((*file)->ReadAt(99, 5).value(), "");
  EXPECT_EQ((*file)->Size().value(), 11u);
}

// Reads in between fill the page cache with blocks that a direct write then replaces.
TEST_P(FileTest, WritesPastTheCacheMixWithOtherWritesAndReads) {
  Random random(1);
  const auto file = files_->Open(Path("a"), true).value();
  std::string expected;
  for (int i = 0; i < 100; ++i) {
    const size_t offset = random.Below(expected.size() / 512 + 1) * 512;
    const std::string bytes(random.Below(i == 50 ? 3 << 20 : 40 << 10), 'a' + i % 26);
    ASSERT_TRUE((i % 3 ? file->WritePastCache(offset, bytes) : file->WriteAt(offset, bytes)).ok());
    expected.replace(offset, bytes.size(), bytes);
    ASSERT_TRUE(file->ReadAt(0, expected.size() + 1).value() == expected) << i;
  }
}

TEST_P(FileTest, AWritePastTheCacheDoesNotGoToAnotherFileWithTheSameName) {
  const auto file = files_->Open(Path("a"), true).value();
  ASSERT_TRUE(files_->Rename(Path("a"), Path("b")).ok());
  const auto other = files_->Open(Path("a"), true).value();
  ASSERT_TRUE(file->WritePastCache(0, std::string(8192, 'x')).ok());
  EXPECT_EQ(file->Size().value(), 8192);
  EXPECT_EQ(other->Size().value(), 0);
}

TEST_P(FileTest, AGapReadsAsZeros) {
  auto file = files_->Open(Path("a"), true);
  ASSERT_TRUE(file.ok());
  ASSERT_TRUE((*file)->WriteAt(3, "x").ok());
  EXPECT_EQ((*file)->ReadAt(0, 4).value(), std::string("\0\0\0x", 4));
}

TEST_P(FileTest, AMissingFileIsOpenedOnlyIfItMayBeCreated) {
  EXPECT_TRUE(absl::IsNotFound(files_->Open(Path("a"), false).status()));
  EXPECT_TRUE(files_->Open(Path("a"), true).ok());
  EXPECT_TRUE(files_->Open(Path("a"), false).ok());
}

TEST_P(FileTest, NamesAreListedRenamedAndRemoved) {
  for (const char* name : {"b", "a", "c"}) ASSERT_TRUE(files_->Open(Path(name), true).ok());
  EXPECT_EQ(files_->List(directory_).value(), (std::vector<std::string>{"a", "b", "c"}));
  ASSERT_TRUE(files_->Rename(Path("b"), Path("z")).ok());
  ASSERT_TRUE(files_->Rename(Path("a"), Path("c")).ok());  // replaces
  EXPECT_EQ(files_->List(directory_).value(), (std::vector<std::string>{"c", "z"}));
  ASSERT_TRUE(files_->Remove(Path("z")).ok());
  EXPECT_TRUE(files_->SyncDirectory(directory_).ok());
  EXPECT_EQ(files_->List(directory_).value(), (std::vector<std::string>{"c"}));
  EXPECT_TRUE(absl::IsNotFound(files_->Remove(Path("z"))));
  EXPECT_TRUE(absl::IsNotFound(files_->Rename(Path("z"), Path("y"))));
}

TEST_P(FileTest, ADirectoryMayBeCreatedTwice) {
  EXPECT_TRUE(files_->MakeDirectory(directory_).ok());
}

TEST_P(FileTest, AReplacedFileHasTheNewBytesOnly) {
  const std::string path = Path("a");
  ASSERT_TRUE(ReplaceFile(files_.get(), path, "a long text").ok());
  ASSERT_TRUE(ReplaceFile(files_.get(), path, "short").ok());
  const auto file = files_->Open(path, false);
  ASSERT_TRUE(file.ok()) << file.status();
  EXPECT_EQ(*(*file)->ReadAt(0, 100), "short");
  EXPECT_EQ(files_->List(directory_)->size(), 1u);
}

INSTANTIATE_TEST_SUITE_P(Both, FileTest, testing::Bool(),
                         [](const auto& info) { return info.param ? "Simulated" : "Posix"; });

TEST(PosixFileSystem, ErrorsNameThePath) {
  PosixFileSystem files;
  const std::string path = testing::TempDir() + "file_test_no_directory/a";
  const absl::Status status = files.Open(path, true).status();
  EXPECT_TRUE(absl::IsNotFound(status));
  EXPECT_NE(status.message().find(path), std::string::npos) << status;
  EXPECT_FALSE(files.List(path).ok());
  EXPECT_FALSE(files.SyncDirectory(path).ok());
}

TEST(PosixFileSystem, AFileIsNotADirectory) {
  PosixFileSystem files;
  const std::string path = testing::TempDir() + "file_test_plain";
  ASSERT_TRUE(files.Open(path, true).ok());
  EXPECT_FALSE(files.MakeDirectory(path).ok());
  EXPECT_TRUE(files.Remove(path).ok());
}

}  // namespace
}  // namespace base
