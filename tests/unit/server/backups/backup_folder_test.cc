// SPDX-License-Identifier: Apache-2.0

#include "server/backups/backup_folder.h"

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "base/sha256.h"
#include "base/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "store/bolt/bolt_writer.h"

namespace server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// 2027-01-15 08:00:00 UTC.
constexpr int64_t kTime = 1'800'000'000;

std::string WithHash(const std::string& database) {
  base::Sha256 hash;
  hash.Add(database);
  return database + hash.Finish();
}

std::string Database() {
  store::bolt::FileWriter writer;
  writer.AddBucket("key", [](store::bolt::TreeWriter* tree, bool planning) {
    return tree->Add("k", 1, planning ? "" : "v");
  });
  writer.Plan();
  std::string file;
  EXPECT_TRUE(writer.Write([&](std::string_view bytes) {
    file.append(bytes);
    return true;
  }));
  return file;
}

class BackupFolderTest : public testing::Test {
 protected:
  BackupFolderTest() {
    std::filesystem::remove_all(directory_);
    EXPECT_EQ(folder_.Open().value(), 0);
  }
  absl::Status BackUp(int64_t time, const std::string& bytes = WithHash(Database())) {
    RETURN_IF_ERROR(folder_.Begin(time, bytes.size()));
    RETURN_IF_ERROR(folder_.Add(bytes, 0));
    const absl::Status completed = folder_.Complete();
    folder_.Abandon();
    return completed.ok() ? folder_.DeleteOld() : completed;
  }
  std::vector<std::string> Names() const {
    return base::PosixFileSystem().List(directory_).value();
  }
  void Create(const std::vector<std::string>& names) const {
    for (const std::string& name : names) std::ofstream(directory_ + "/" + name) << "x";
  }
  absl::Status CheckRoom() const {
    const size_t begun = std::filesystem::exists(folder_.path() + ".part") ? 1 : 0;
    return Names().size() - begun < files_max_ ? absl::OkStatus()
                                               : absl::ResourceExhaustedError("full");
  }

  const std::string directory_ = testing::TempDir() + "/backups";
  // The disk is full with so many files.
  size_t files_max_ = 100;
  BackupFolder folder_{{.directory = directory_,
                        .member_name = "a-1",
                        .data_dir_uuid = "\xab",
                        .keep = 2,
                        .check_reserve = [this](const std::string&, uint64_t bytes, uint64_t) {
                          return bytes == 0 ? absl::OkStatus() : CheckRoom();
                        }}};
};

TEST_F(BackupFolderTest, KeepsTheLastBackupsAlsoIfTheCalendarGoesBack) {
  for (int hours = 0; hours < 10; ++hours)
    ASSERT_EQ(BackUp(kTime + hours * 3600), absl::OkStatus());
  ASSERT_EQ(BackUp(kTime), absl::OkStatus());
  EXPECT_THAT(Names(),
              ElementsAre("a-1-20270115T080000Z-ab-11.db", "a-1-20270115T170000Z-ab-10.db"));
  EXPECT_EQ(folder_.Open().value(), kTime);
}

TEST_F(BackupFolderTest, ADirectoryWithoutANoteKeepsTheNewestBackupWhileThereIsRoom) {
  Create({"a-1-20200101T000000Z-ab-1.db"});
  const std::string kept = folder_.KeepLaterBackup().value();
  std::filesystem::resize_file(kept, 1 << 20);
  files_max_ = 0;
  ASSERT_NE(BackUp(kTime), absl::OkStatus());
  files_max_ = 100;
  for (int i = 0; i < 3; ++i) ASSERT_EQ(BackUp(kTime), absl::OkStatus());
  EXPECT_TRUE(std::filesystem::exists(kept));
  files_max_ = 3;
  ASSERT_EQ(BackUp(kTime), absl::OkStatus());
  EXPECT_FALSE(std::filesystem::exists(kept));
}

TEST_F(BackupFolderTest, DeletesOnlyItsOwnFiles) {
  const std::vector<std::string> others = {"a-1-20200101T000000Z-ab-01.db",
                                           "a-1-20200101T000000Z-ab-1.db.gz",
                                           "a-1-20200101T000000Z-cd-1.db",
                                           "a-1-20200101T000000Z-cd-2.db.part",
                                           "a-1-2-20200101T000000Z-ab-1.db",
                                           "a-20200101T000000Z-ab-1.db",
                                           "a-1-yesterday-ab-1.db",
                                           "---",
                                           "notes.part"};
  Create(others);
  std::ofstream(directory_ + "/a-1-20200101T000000Z-ab-1.db.part") << "x";
  EXPECT_EQ(folder_.Open().value(), 0);
  EXPECT_THAT(Names(), testing::UnorderedElementsAreArray(others));
  for (int i = 0; i < 3; ++i) ASSERT_EQ(BackUp(kTime + i), absl::OkStatus());
  EXPECT_THAT(Names(), testing::IsSupersetOf(others));
  EXPECT_EQ(Names().size(), others.size() + 2);
}

TEST_F(BackupFolderTest, FilesOfEarlierDirectoriesMakeRoomOneByOne) {
  // The calendar was set back before the last one.
  const std::vector<std::string> earlier = {
      "a-1-20230101T000000Z-cd-3.db.part", "a-1-20210101T000000Z-ef-9.db.age",
      "a-1-20220101T000000Z-cd-1.db", "a-1-20200101T000000Z-cd-2.db"};
  Create(earlier);
  int64_t time = kTime;
  for (const std::string& name : earlier) {
    files_max_ = Names().size();
    EXPECT_THAT(Names(), testing::Contains(name));
    ASSERT_EQ(BackUp(++time), absl::OkStatus());
    EXPECT_THAT(Names(), testing::Not(testing::Contains(name)));
  }
}

TEST_F(BackupFolderTest, TheNewestBackupsAndOtherFilesNeverMakeRoom) {
  const std::vector<std::string> kept = {
      "a-1-20210101T000000Z-cd-2.db", "a-1-20220101T000000Z-ef-1.db",
      "a-2-20200101T000000Z-cd-1.db", "a-2-20200101T000000Z-cd-2.db.part",
      "a-1-20200101T000000Z-my-1.db", "a-1-20200101T000000Z-cd-1.db.keep"};
  Create(kept);
  Create({"a-1-20200101T000000Z-cd-1.db"});
  files_max_ = 0;
  EXPECT_TRUE(absl::IsResourceExhausted(BackUp(kTime)));
  EXPECT_THAT(Names(), testing::UnorderedElementsAreArray(kept));
}

TEST_F(BackupFolderTest, ABadFileGetsNoName) {
  std::string changed = WithHash(Database());
  changed[changed.size() / 2] ^= 1;
  EXPECT_THAT(BackUp(kTime, changed).ToString(), HasSubstr("SHA-256 does not match"));
  EXPECT_THAT(BackUp(kTime, "short").ToString(), HasSubstr("SHA-256 does not match"));
  // The hash is right, but the last page is empty.
  std::string torn = Database();
  torn.replace(torn.size() - 4096, 4096, 4096, '\0');
  EXPECT_THAT(BackUp(kTime, WithHash(torn)).ToString(), HasSubstr("damaged at page"));
  EXPECT_THAT(Names(), ElementsAre());
}

}  // namespace
}  // namespace server
