// SPDX-License-Identifier: Apache-2.0

#include "server/disk/etcd_directory.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "gtest/gtest.h"

namespace server {
namespace {

namespace fs = std::filesystem;

class EtcdDirectoryTest : public testing::Test {
 protected:
  void SetUp() override {
    home_ = testing::TempDir() + "/etcd_directory.XXXXXX";
    ASSERT_NE(mkdtemp(home_.data()), nullptr);
    config_.name = "n1";
    config_.data_dir = home_ + "/n1.datum";
  }

  static void MakeEtcdMember(const std::string& directory) {
    fs::create_directories(directory + "/member/snap");
    fs::create_directories(directory + "/member/wal");
    std::ofstream(directory + "/member/snap/db") << "x";
  }

  bool Refuses(const std::string& part) {
    const absl::Status status = CheckNoEtcdData(config_);
    EXPECT_TRUE(status.ok() || absl::IsFailedPrecondition(status)) << status;
    return std::string(status.message()).find(part) != std::string::npos;
  }

  std::string home_;
  Config config_;
};

TEST_F(EtcdDirectoryTest, AnEtcdDirectoryIsRefusedWithTheImportCommand) {
  MakeEtcdMember(config_.data_dir);
  EXPECT_TRUE(Refuses("\n  datumctl snapshot restore " + config_.data_dir +
                      "/member/snap/db --skip-hash-check --name=n1 --data-dir=" + config_.data_dir +
                      "\n"));
  config_.initial_cluster = "n1=http://h:1,it's=http://h:2";
  config_.initial_cluster_token = "t";
  config_.initial_advertise_peer_urls = {"http://h:1"};
  EXPECT_TRUE(
      Refuses(" '--initial-cluster=n1=http://h:1,it'\\''s=http://h:2' "
              "--initial-cluster-token=t --initial-advertise-peer-urls=http://h:1\n"))
      << CheckNoEtcdData(config_);
  config_.data_dir += "/member";
  EXPECT_TRUE(Refuses(config_.data_dir + "/snap/db"));
}

TEST_F(EtcdDirectoryTest, OtherFilesAreAccepted) {
  EXPECT_TRUE(CheckNoEtcdData(config_).ok()) << "the directory does not exist";
  fs::create_directories(config_.data_dir + "/lost+found");
  EXPECT_TRUE(NamesIn(config_.data_dir).empty());
  EXPECT_TRUE(CheckNoEtcdData(config_).ok());
  std::ofstream(config_.data_dir + "/config") << "x";
  EXPECT_TRUE(CheckNoEtcdData(config_).ok());
}

TEST_F(EtcdDirectoryTest, AMemberStartsAfterAnImportIntoEtcdsDirectory) {
  MakeEtcdMember(config_.data_dir);
  fs::create_directories(config_.data_dir + "/meta");
  EXPECT_FALSE(CheckNoEtcdData(config_).ok()) << "notes alone are no import";
  fs::create_directories(config_.data_dir + "/log");
  EXPECT_TRUE(CheckNoEtcdData(config_).ok());
}

TEST_F(EtcdDirectoryTest, EtcdsDefaultDirectoryIsCheckedIfOursIsTheDefault) {
  MakeEtcdMember(home_ + "/n1.etcd");
  EXPECT_TRUE(CheckNoEtcdData(config_).ok()) << "with --data-dir, no other directory is checked";
  config_.data_dir_is_default = true;
  EXPECT_TRUE(Refuses(home_ + "/n1.etcd/member/snap/db --skip-hash-check --name=n1 --data-dir=" +
                      config_.data_dir + "\n"));
  fs::create_directories(config_.data_dir + "/fixtures/peer");
  EXPECT_TRUE(Refuses(home_ + "/n1.etcd")) << "new certificates are not a store";
  fs::create_directories(config_.data_dir + "/meta");
  EXPECT_TRUE(CheckNoEtcdData(config_).ok());
}

}  // namespace
}  // namespace server
