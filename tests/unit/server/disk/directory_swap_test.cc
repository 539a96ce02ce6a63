// SPDX-License-Identifier: Apache-2.0

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "gtest/gtest.h"
#include "server/disk/directory_format.h"
#include "server/disk/directory_swap.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/lost_promises.h"

namespace server {
namespace {

namespace fs = std::filesystem;

// Makes the first steps of a swap by hand, as if the process had ended after them.
TEST(DirectorySwapTest, TheNextStartCompletesASwapFromEachStep) {
  const std::vector<std::pair<std::string, std::string>> steps = {
      {"log", "set-aside-x/log"},  {"state-1", "set-aside-x/state-1"},
      {"next/aside", "gone"},      {"next/log", "log"},
      {"next/meta", "meta"},       {"next/meta-copy", "meta-copy"},
      {"next/state-1", "state-1"}, {"next", "restoring"}};
  for (size_t done = 0; done <= steps.size(); ++done) {
    const fs::path home = fs::path(testing::TempDir()) / absl::StrCat("swap-", base::EntropySeed());
    const auto directory = DataDir::Open(home).value();
    ASSERT_TRUE(directory->RaiseFormat(4).ok() && ClearWorkDirectory(*directory).ok());
    for (const char* path :
         {"log/old", "state-1/old", "restoring/next/log/new", "restoring/next/state-1/new"})
      fs::create_directories(home / path);
    datum::disk::Identity identity;
    identity.add_restore_ids("a");
    // This stops the swap right after it is decided.
    fs::create_symlink("nowhere", home / "set-aside-x");
    ASSERT_FALSE(SwapDirectory(directory.get(), identity, "x").ok());
    fs::remove(home / "set-aside-x");
    fs::create_directory(home / "set-aside-x");
    for (size_t i = 0; i < done; ++i) fs::rename(home / steps[i].first, home / steps[i].second);

    ASSERT_TRUE(HasUnfinishedSwap(home));
    ASSERT_EQ(FinishSwap(directory.get()), absl::OkStatus()) << done;
    EXPECT_FALSE(HasUnfinishedSwap(home));
    for (const char* path :
         {"log/new", "state-1/new", "set-aside-x/log/old", "set-aside-x/state-1/old"}) {
      EXPECT_TRUE(fs::exists(home / path)) << path << " after step " << done;
    }
    EXPECT_TRUE(done > 2 || StatedFormat(home / "set-aside-x") == 4);
    base::PosixFileSystem files;
    EXPECT_EQ(PeekPromises(&files, home)
                  .value()
                  ->identity()
                  .value_or(datum::disk::Identity())
                  .restore_ids_size(),
              1);
    fs::remove_all(home);
  }
}

// Release 0.3 has moved these files one by one, without next/.
TEST(DirectorySwapTest, AWipeFillsTheFolderThatAnOlderReleaseHasBegun) {
  const fs::path home = fs::path(testing::TempDir()) / absl::StrCat("wipe-", base::EntropySeed());
  ASSERT_TRUE(DataDir::Open(home).value()->RaiseFormat(6).ok());
  for (const char* path : {"set-aside-123/log", "state-1", "member", "member-mark"})
    fs::create_directories(home / path);
  ASSERT_EQ(SwapForNothing(home, "123", "a test"), absl::OkStatus());
  EXPECT_EQ(NamesIn(home), (std::vector<std::string>{"member", "set-aside-123"}));
  EXPECT_EQ(NamesIn(home / "set-aside-123"),
            (std::vector<std::string>{"format-6", "lock", "log", "state-1"}));
}

}  // namespace
}  // namespace server
