// SPDX-License-Identifier: Apache-2.0

#include "server/backups/hash_check.h"

#include <filesystem>
#include <fstream>

#include "base/sha256.h"
#include "gtest/gtest.h"
#include "server/backups/backup_file.h"

namespace server {
namespace {

std::string FollowedByHash(const std::string& bytes) {
  base::Sha256 hash;
  hash.Add(bytes);
  return bytes + hash.Finish();
}

TEST(StreamHashCheck, FindsTheHashInAnyPieces) {
  const std::string good = FollowedByHash(std::string(100, 'a'));
  for (size_t piece = 1; piece <= good.size(); ++piece) {
    for (const std::string& bytes : {good, good.substr(1), good + "a", std::string()}) {
      StreamHashCheck check;
      for (size_t at = 0; at < bytes.size(); at += piece) check.Add(bytes.substr(at, piece));
      EXPECT_EQ(check.Finish(), bytes == good) << piece;
    }
  }
}

TEST(StreamHashCheck, KeepsADamagedEncryptedFileFromGettingItsName) {
  const std::string good = FollowedByHash(std::string(1 << 20, 'a'));
  for (const std::string fault : {"none", "sender", "disk"}) {
    const std::string path = ::testing::TempDir() + "/encrypted-" + fault;
    const auto file = BackupFile::Create(path, {age::RecipientOf({})}).value();
    ASSERT_TRUE(file->Add(fault == "sender" ? good.substr(1) : good).ok());
    if (fault == "disk") std::fstream(path + ".part").seekp(5000) << "rotten";
    EXPECT_EQ(absl::IsDataLoss(file->Complete()), fault != "none") << fault;
    EXPECT_EQ(std::filesystem::exists(path), fault == "none") << fault;
  }
}

}  // namespace
}  // namespace server
