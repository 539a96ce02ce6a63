// SPDX-License-Identifier: Apache-2.0

#include "server/backups/page_check.h"

#include <sys/resource.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "gtest/gtest.h"
#include "store/bolt/bolt_writer.h"

namespace server {
namespace {

int64_t PeakMemoryBytes() {
  rusage usage = {};
  getrusage(RUSAGE_SELF, &usage);
  return int64_t{usage.ru_maxrss} << 10;
}

TEST(PageCheckTest, ALargeFileDoesNotStayInMemory) {
  const std::string value(1000, 'v');
  store::bolt::FileWriter writer;
  writer.AddBucket("key", [&value](store::bolt::TreeWriter* tree, bool planning) {
    for (int key = 100'000; key < 180'000; ++key) {
      if (!tree->Add(std::to_string(key), value.size(), planning ? std::string_view() : value)) {
        return false;
      }
    }
    return true;
  });
  const uint64_t bytes = writer.Plan();
  const std::string path = testing::TempDir() + "/large.db";
  std::ofstream file(path, std::ios::binary);
  ASSERT_TRUE(writer.Write([&file](std::string_view piece) { return (file << piece).good(); }));
  file.close();

  const int64_t before = PeakMemoryBytes();
  EXPECT_EQ(CheckPages(path, bytes), absl::OkStatus());
  EXPECT_LT(PeakMemoryBytes() - before, static_cast<int64_t>(bytes / 2));
  std::filesystem::remove(path);
}

}  // namespace
}  // namespace server
