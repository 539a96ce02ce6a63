// SPDX-License-Identifier: Apache-2.0

#include "server/backups/restore.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "gtest/gtest.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/storage.h"
#include "tests/unit/store/machine_driver.h"

namespace server {
namespace {

namespace fs = std::filesystem;

// Prepares a directory with the data of an etcd member.
class RestoreTest : public testing::Test {
 protected:
  void SetUp() override {
    options_.data_dir = testing::TempDir() + "/restore.XXXXXX";
    ASSERT_NE(mkdtemp(options_.data_dir.data()), nullptr);
    fs::create_directory(options_.data_dir + "/lost+found");
    fs::create_directories(options_.data_dir + "/member/snap");
    options_.snapshot = options_.data_dir + "/member/snap/db";
    options_.skip_hash_check = true;
  }

  void SaveDatabase(const std::string& key = "a") {
    store::MachineDriver driver;
    ASSERT_TRUE(driver.Put(key, "1").ok());
    const auto snapshot = driver->PlanEtcdSnapshot("3.7.0");
    ASSERT_TRUE(snapshot.ok()) << snapshot.status();
    std::ofstream file(options_.snapshot, std::ios::binary);
    ASSERT_TRUE((*snapshot)
                    ->Write([&file](std::string_view part) {
                      file << part;
                      return true;
                    })
                    .ok());
  }

  absl::StatusOr<std::unique_ptr<Storage>> Start() {
    config_.data_dir = options_.data_dir;
    if (absl::Status beside = CheckNoEtcdData(config_); !beside.ok()) return beside;
    return Storage::Open(config_);
  }

  RestoreOptions options_;
  Config config_;
};

TEST_F(RestoreTest, AnEtcdMemberIsImportedInItsOwnDirectory) {
  SaveDatabase();
  EXPECT_TRUE(absl::IsFailedPrecondition(Start().status()));
  const auto restored = RestoreSnapshot(options_);
  ASSERT_TRUE(restored.ok()) << restored.status();
  const auto storage = Start();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_EQ((*storage)->machine->revision(), 2);
  EXPECT_TRUE(absl::IsFailedPrecondition(RestoreSnapshot(options_).status())) << "once";
}

// A flag may be omitted or changed. That must not give the other members a wrong address.
TEST_F(RestoreTest, TheRegisteredPeerUrlsOverrideTheFlags) {
  SaveDatabase();
  ASSERT_TRUE(RestoreSnapshot(options_).ok());
  const std::vector<std::string> registered = config_.initial_advertise_peer_urls;
  config_.initial_advertise_peer_urls = {"http://localhost:7777"};
  const auto storage = Start();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_EQ((*storage)->peer_urls, registered);
  ASSERT_EQ((*storage)->ignored_flags.size(), 1u);
  EXPECT_EQ(
      (*storage)->ignored_flags[0].rfind("flag ignored flag=--initial-advertise-peer-urls ", 0), 0u)
      << (*storage)->ignored_flags[0];
}

TEST_F(RestoreTest, AFailedImportKeepsExistingFiles) {
  SaveDatabase();
  // Damages all pages except the two that identify the file.
  std::fstream file(options_.snapshot, std::ios::in | std::ios::out | std::ios::binary);
  file.seekp(2 * 4096);
  file << std::string(fs::file_size(options_.snapshot) - 2 * 4096, 'x') << std::flush;
  EXPECT_TRUE(absl::IsDataLoss(RestoreSnapshot(options_).status()));
  EXPECT_EQ(NamesIn(options_.data_dir), std::vector<std::string>{"member"});
  EXPECT_TRUE(fs::exists(options_.snapshot));
  EXPECT_TRUE(fs::exists(options_.data_dir + "/lost+found"));
}

TEST_F(RestoreTest, AnInterruptedRestoreStartsAgain) {
  SaveDatabase("deleted since");
  ASSERT_TRUE(RestoreSnapshot(options_).ok());
  // The restore was killed before it wrote the promises.
  std::ofstream(options_.data_dir + "/" + kUnfinishedRestore).flush();
  fs::remove_all(options_.data_dir + "/meta");
  fs::remove(options_.data_dir + "/meta-copy");
  SaveDatabase("a");
  const auto restored = RestoreSnapshot(options_);
  ASSERT_TRUE(restored.ok()) << restored.status();
  const auto storage = Start();
  ASSERT_TRUE(storage.ok()) << storage.status();
  etcdserverpb::RangeRequest all;
  all.set_key(std::string(1, '\0'));
  all.set_range_end(all.key());
  etcdserverpb::RangeResponse found;
  ASSERT_TRUE((*storage)->machine->Range(all, 1, &found).ok());
  ASSERT_EQ(found.kvs_size(), 1);
  EXPECT_EQ(found.kvs(0).key(), "a");
}

TEST_F(RestoreTest, AnotherSnapshotIsNotRestoredBesideEtcdsFiles) {
  SaveDatabase();
  const std::string copy = testing::TempDir() + "/restore_copy.db";
  fs::copy_file(options_.snapshot, copy, fs::copy_options::overwrite_existing);
  options_.snapshot = copy;
  EXPECT_TRUE(absl::IsFailedPrecondition(RestoreSnapshot(options_).status()));
  fs::remove_all(options_.data_dir + "/member");
  EXPECT_TRUE(RestoreSnapshot(options_).ok()) << "a directory with only lost+found counts as empty";
}

}  // namespace
}  // namespace server
