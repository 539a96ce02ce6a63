// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/folder_store.h"

#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <future>

#include "gtest/gtest.h"

namespace server::archive {
namespace {

namespace fs = std::filesystem;

absl::Status Discard(std::string_view) { return absl::OkStatus(); }

class FolderStoreTest : public ::testing::Test {
 protected:
  FolderStoreTest() {
    fs::remove_all(parent_);
    fs::create_directory(parent_);
  }

  // Opening a pipe without a writer hangs like a dead disk.
  void MakeHangingObject() {
    fs::create_directory(root_);
    ASSERT_EQ(mkfifo((root_ / "hangs").c_str(), 0600), 0);
  }

  const fs::path parent_ = fs::path(::testing::TempDir()) / "disk";
  const fs::path root_ = parent_ / "archive";
  std::unique_ptr<ObjectStore> store_ = OpenFolderStore({root_});
};

TEST_F(FolderStoreTest, MakesPrivateFilesAndRemovesEmptyFolders) {
  ASSERT_EQ(store_->Create("log/1/12", "a"), absl::OkStatus());
  ASSERT_EQ(store_->Create("log/2/23", "b"), absl::OkStatus());
  EXPECT_TRUE(absl::IsAlreadyExists(store_->Create("log/2/23", "c")));
  EXPECT_EQ(fs::status(root_ / "log/1/12").permissions(), fs::perms(0600));
  std::ofstream(root_ / "log/.DS_Store") << "not ours";
  EXPECT_EQ(store_->List("log/", "", 9).value().size(), 2);
  EXPECT_TRUE(store_->Delete(std::vector<std::string>{"log/1/12"}).ok());
  EXPECT_FALSE(fs::exists(root_ / "log/1"));
  EXPECT_TRUE(fs::is_empty(root_ / "_unfinished"));
}

TEST_F(FolderStoreTest, AMissingDiskIsNoEmptyArchive) {
  EXPECT_TRUE(store_->List("log/", "", 1).value().empty());
  EXPECT_TRUE(absl::IsNotFound(store_->Read("a", 1, Discard)));
  fs::remove(parent_);
  EXPECT_TRUE(absl::IsUnavailable(store_->List("log/", "", 1).status()));
  EXPECT_TRUE(absl::IsUnavailable(store_->Read("a", 1, Discard)));
  EXPECT_TRUE(absl::IsUnavailable(store_->Create("a", "")));
  EXPECT_FALSE(fs::exists(parent_));
}

TEST_F(FolderStoreTest, RefusesAnUploadThatWouldFillTheDisk) {
  const uint64_t bytes = fs::space(parent_).capacity;
  EXPECT_TRUE(absl::IsResourceExhausted(store_->BeginUpload("a", bytes).status()));
}

TEST_F(FolderStoreTest, AHangingCallDelaysNoOtherAndEndsWithCancel) {
  MakeHangingObject();
  auto read = std::async(std::launch::async, [&] { return store_->Read("hangs", 1, Discard); });
  for (const char* name : {"a", "b", "c"}) EXPECT_TRUE(store_->Create(name, "").ok());
  store_->Cancel();
  EXPECT_TRUE(absl::IsCancelled(read.get()));
}

TEST_F(FolderStoreTest, AHangingDiskTakesFewThreads) {
  MakeHangingObject();
  store_ = OpenFolderStore({.path = root_, .patience = std::chrono::milliseconds(10)});
  for (int i = 0; i < 50; ++i) EXPECT_TRUE(absl::IsUnavailable(store_->Read("hangs", 1, Discard)));
  EXPECT_LT(std::distance(fs::directory_iterator("/proc/self/task"), {}), 20);
}

}  // namespace
}  // namespace server::archive
