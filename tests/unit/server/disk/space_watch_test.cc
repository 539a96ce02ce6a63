// SPDX-License-Identifier: Apache-2.0

#include "server/disk/space_watch.h"

#include <filesystem>

#include "gtest/gtest.h"

namespace server {
namespace {

constexpr uint64_t kMiB = 1 << 20;

class SpaceWatchTest : public testing::Test {
 protected:
  SpaceWatchTest() : directory_(testing::TempDir() + "/space_watch") {
    std::filesystem::remove_all(directory_);
    std::filesystem::create_directories(directory_);
  }

  SpaceWatch Watch() {
    SpaceWatchOptions options;
    options.directory = directory_;
    options.min_free_bytes = 100 * kMiB;
    options.reserve_bytes = 8 * kMiB;
    return SpaceWatch(options, [this] { return space_; });
  }
  raft::DiskRoom See(SpaceWatch* watch, uint64_t free_mebibytes) {
    space_.free_bytes = free_mebibytes * kMiB;
    EXPECT_TRUE(watch->Check().ok());
    return watch->room();
  }
  bool Exists(const std::string& name) { return std::filesystem::exists(directory_ + "/" + name); }

  const std::string directory_;
  DiskSpace space_{0, 10'000 * kMiB};
};

using raft::DiskRoom;

TEST_F(SpaceWatchTest, CreatesAReserveInANewDirectory) {
  SpaceWatch watch = Watch();
  EXPECT_EQ(See(&watch, 5000), DiskRoom::kEnough);
  EXPECT_EQ(std::filesystem::file_size(directory_ + "/reserve"), 8 * kMiB);
}

TEST_F(SpaceWatchTest, IsLowBelowTheSoftLimitUntilThereIsAQuarterMore) {
  SpaceWatch watch = Watch();
  See(&watch, 5000);
  EXPECT_EQ(See(&watch, 100), DiskRoom::kEnough);
  EXPECT_EQ(See(&watch, 99), DiskRoom::kLow);
  EXPECT_EQ(See(&watch, 124), DiskRoom::kLow);
  EXPECT_TRUE(Exists("reserve"));
  EXPECT_EQ(See(&watch, 125), DiskRoom::kEnough);
}

TEST_F(SpaceWatchTest, DeletesTheReserveBelowTheHardLimitAndCreatesItAgain) {
  SpaceWatch watch = Watch();
  See(&watch, 5000);
  EXPECT_EQ(See(&watch, 24), DiskRoom::kFull);
  EXPECT_FALSE(Exists("reserve"));
  // The space of the deleted reserve does not count as free, also after a restart.
  SpaceWatch again = Watch();
  EXPECT_EQ(See(&again, 32), DiskRoom::kFull);
  EXPECT_EQ(See(&watch, 125), DiskRoom::kFull);
  EXPECT_EQ(See(&watch, 133), DiskRoom::kEnough);
  EXPECT_TRUE(Exists("reserve"));
}

TEST_F(SpaceWatchTest, ASmallDiskHasSmallerLimits) {
  space_.all_bytes = 400 * kMiB;
  SpaceWatch watch = Watch();
  See(&watch, 300);
  EXPECT_EQ(std::filesystem::file_size(directory_ + "/reserve"), 8 * kMiB);
  EXPECT_EQ(See(&watch, 20), DiskRoom::kEnough);
  EXPECT_EQ(See(&watch, 19), DiskRoom::kLow);
}

}  // namespace
}  // namespace server
