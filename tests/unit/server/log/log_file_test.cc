// SPDX-License-Identifier: Apache-2.0

#include "server/log/log_file.h"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace server {
namespace {

using testing::ElementsAre;

class AppLogFileTest : public testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::remove_all(directory_);
    std::filesystem::create_directory(directory_);
  }

  // Writes one line of almost a MiB, at the given day.
  static void Fill(LogOutput* log, int day) {
    log->Write({{LogLevel::kInfo, absl::UnixEpoch() + absl::Hours(24 * day),
                 std::string((1 << 20) - 10, static_cast<char>('a' + day))}});
  }

  std::set<std::string> Names() const {
    std::set<std::string> names;
    for (const auto& entry : std::filesystem::directory_iterator(directory_)) {
      names.insert(entry.path().filename().string());
    }
    return names;
  }

  char FirstByteOf(const std::string& name) const {
    std::ifstream file(directory_ + "/" + name);
    return static_cast<char>(file.get());
  }

  const std::string directory_ = testing::TempDir() + "/log_file_test";
  const std::string path_ = directory_ + "/datum.log";
};

TEST_F(AppLogFileTest, ContinuesAFile) {
  for (const char* text : {"one", "two"}) {
    auto log = LogFile::Open(path_, nullptr);
    ASSERT_TRUE(log.ok()) << log.status();
    (*log)->Write({{LogLevel::kInfo, absl::UnixEpoch(), text}});
  }
  std::ifstream file(path_);
  EXPECT_EQ(std::string(std::istreambuf_iterator<char>(file), {}), "one\ntwo\n");
  EXPECT_FALSE(LogFile::Open(directory_ + "/none/datum.log", nullptr).ok());
}

TEST_F(AppLogFileTest, AFullFileIsReplaced) {
  const LogRotation rotation = {.size_max_mib = 1, .files_max = 2};
  auto log = LogFile::Open(path_, &rotation);
  ASSERT_TRUE(log.ok()) << log.status();
  for (int day = 0; day < 5; ++day) Fill(log->get(), day);
  EXPECT_THAT(Names(), ElementsAre("datum-1970-01-04T00-00-00.000.log",
                                   "datum-1970-01-05T00-00-00.000.log", "datum.log"));
  EXPECT_EQ(FirstByteOf("datum.log"), 'e');
  EXPECT_EQ(FirstByteOf("datum-1970-01-05T00-00-00.000.log"), 'd');
}

TEST_F(AppLogFileTest, OldFilesAreDeletedAndTheOthersCompressed) {
  std::ofstream(directory_ + "/datum-other.log") << "not ours";
  const LogRotation rotation = {.size_max_mib = 1, .days_max = 1, .compress = true};
  {
    auto log = LogFile::Open(path_, &rotation);
    ASSERT_TRUE(log.ok()) << log.status();
    for (int day = 0; day < 4; ++day) Fill(log->get(), day);
  }
  EXPECT_THAT(Names(),
              ElementsAre("datum-1970-01-03T00-00-00.000.log.gz",
                          "datum-1970-01-04T00-00-00.000.log.gz", "datum-other.log", "datum.log"));
  EXPECT_EQ(FirstByteOf("datum-1970-01-04T00-00-00.000.log.gz"), '\x1f');
}

}  // namespace
}  // namespace server
