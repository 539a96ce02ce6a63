// SPDX-License-Identifier: Apache-2.0

#include "server/disk/data_dir.h"

#include <sys/stat.h>

#include <cstdlib>
#include <fstream>

#include "gtest/gtest.h"

namespace server {
namespace {

std::string NewPath() {
  std::string path = testing::TempDir() + "/data_dir.XXXXXX";
  EXPECT_NE(mkdtemp(path.data()), nullptr);
  return path;
}

TEST(DataDirTest, IsCreatedForItsOwnerOnly) {
  const std::string path = NewPath() + "/new";
  const auto opened = DataDir::Open(path);
  ASSERT_TRUE(opened.ok()) << opened.status();
  struct stat facts = {};
  ASSERT_EQ(stat(path.c_str(), &facts), 0);
  EXPECT_EQ(facts.st_mode & 0777, 0700u);
  EXPECT_EQ((*opened)->state(3), path + "/state-3");
}

TEST(DataDirTest, IsCreatedWithItsParents) {
  const std::string parent = NewPath() + "/a";
  const auto opened = DataDir::Open(parent + "/b/c/");
  ASSERT_TRUE(opened.ok()) << opened.status();
  struct stat facts = {};
  ASSERT_EQ(stat(parent.c_str(), &facts), 0);
  EXPECT_EQ(facts.st_mode & 0777, 0700u);
}

// CVE-2020-15113 of etcd: the directory exists before the first start.
TEST(DataDirTest, IsClosedToOtherUsers) {
  const std::string path = NewPath();
  ASSERT_EQ(chmod(path.c_str(), 0775), 0);
  ASSERT_TRUE(DataDir::Open(path).ok());
  struct stat facts = {};
  ASSERT_EQ(stat(path.c_str(), &facts), 0);
  EXPECT_EQ(facts.st_mode & 0777, 0770u);
}

TEST(DataDirTest, IsLockedByOneMember) {
  const std::string path = NewPath();
  auto first = DataDir::Open(path);
  ASSERT_TRUE(first.ok());
  EXPECT_EQ(DataDir::Open(path).status(),
            absl::UnavailableError("data directory " + path + " is in use by a running member"));
  first->reset();
  EXPECT_TRUE(DataDir::Open(path).ok());
}

TEST(DataDirTest, ErrorsNameTheDirectory) {
  const std::string file = NewPath() + "/file";
  std::ofstream(file) << "x";
  EXPECT_EQ(DataDir::Open(file).status(),
            absl::FailedPreconditionError("data directory " + file + ": Not a directory"));
  const std::string in_a_file = file + "/a/b";
  EXPECT_EQ(DataDir::Open(in_a_file).status(),
            absl::FailedPreconditionError("data directory " + in_a_file + ": Not a directory"));
}

}  // namespace
}  // namespace server
