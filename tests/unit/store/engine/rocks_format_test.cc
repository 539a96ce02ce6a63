// SPDX-License-Identifier: Apache-2.0

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "store/engine/rocks_engine.h"
#include "store/log/rocks_meta.h"
#include "tests/unit/store/file_damage.h"

namespace store {
namespace {

// A table ends with its format version in 4 bytes, and a magic number in 8.
void ExpectTablesForRocksDb78(const std::string& directory, size_t tables) {
  const std::vector<std::string> paths = FilesNamed(directory, ".sst");
  EXPECT_EQ(paths.size(), tables);
  for (const std::string& path : paths) {
    EXPECT_EQ(std::ifstream(path).seekg(-12, std::ios::end).get(), 5) << path;
  }
  std::filesystem::remove_all(directory);
}

TEST(RocksFormatTest, TheOldestRocksDbReadsEachFamily) {
  const std::string directory = testing::TempDir() + "/format-state";
  auto engine = RocksEngine::Open({.directory = directory}).value();
  for (size_t i = 0; i < kFamilyCount; ++i) {
    const WriteOperation operation{static_cast<Family>(i), false, "key", "value"};
    engine->Write({&operation, 1});
  }
  engine->Flush();
  engine.reset();
  ExpectTablesForRocksDb78(directory, kFamilyCount);
}

TEST(RocksFormatTest, TheOldestRocksDbReadsThePromises) {
  const std::string directory = testing::TempDir() + "/format-meta";
  OpenRocksMeta(directory).value()->PutDurably("name", "value");
  // The next start turns the WAL into a table.
  ASSERT_TRUE(OpenRocksMeta(directory).ok());
  ExpectTablesForRocksDb78(directory, 1);
}

}  // namespace
}  // namespace store
