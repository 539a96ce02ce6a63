// SPDX-License-Identifier: Apache-2.0

#include "server/config/machine.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/config/flags.h"

namespace server {
namespace {

constexpr uint64_t kMiB = 1 << 20;
constexpr Machine kLarge = {65536 * kMiB, 16};

std::string Within(const std::string& groups, std::map<std::string, std::string> files) {
  const std::filesystem::path root = std::string(std::getenv("TEST_TMPDIR")) + "/machine";
  std::filesystem::remove_all(root);
  files["../../../proc/self/cgroup"] = groups;
  for (const auto& [name, content] : files) {
    const std::filesystem::path path = (root / "sys/fs/cgroup" / name).lexically_normal();
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << content;
  }
  const Machine machine = WithinCgroup(kLarge, root);
  return std::to_string(machine.memory_bytes / kMiB) + " " + std::to_string(machine.cores);
}

TEST(MachineTest, TheLowestLimitOfAGroupAndItsParentsCounts) {
  EXPECT_EQ(Within("0::/\n", {{"memory.max", "268435456\n"}, {"cpu.max", "150000 100000\n"}}),
            "256 2");
  EXPECT_EQ(Within("0::/a.slice/b:c\n", {{"a.slice/memory.max", "536870912\n"},
                                         {"a.slice/b:c/memory.max", "max\n"},
                                         {"a.slice/b:c/cpu.max", "400000 100000\n"}}),
            "512 4");
  // Docker with version 1 shows the host's path, but mounts only the container's group.
  EXPECT_EQ(Within("5:memory:/docker/1\n3:cpu,cpuacct:/docker/1\n",
                   {{"memory/memory.limit_in_bytes", "268435456\n"},
                    {"cpu/cpu.cfs_quota_us", "50000\n"},
                    {"cpu/cpu.cfs_period_us", "100000\n"}}),
            "256 1");
}

TEST(MachineTest, UnlimitedAndMalformedFilesSetNoLimit) {
  EXPECT_EQ(Within("", {}), "65536 16");
  for (const char* content : {"max", "max 100000", "-1", "0", "", "9223372036854771712", "\xff"}) {
    EXPECT_EQ(Within("nonsense\n0::/\n", {{"memory.max", content}, {"cpu.max", content}}),
              "65536 16");
  }
}

CommandLine Fitted(const Machine& machine, const std::vector<std::string>& flags) {
  CommandLine line = ParseCommandLine(flags, {}).value();
  line.warnings = FitToMachine(machine, line.given, &line.config);
  return line;
}

uint64_t CachesAndBuffers(const Config& config) {
  return config.datum_cache_bytes + config.value_cache_bytes + config.block_cache_bytes +
         config.write_buffer_bytes + 4 * config.queue_bytes;
}

TEST(MachineTest, ALargeMachineHasTheDefaultsOfTheHelp) {
  const Config config = Fitted(kLarge, {}).config;
  EXPECT_EQ(CachesAndBuffers(config), CachesAndBuffers(Config()));
  EXPECT_EQ(config.rpc_memory_bytes, Config().rpc_memory_bytes);
  EXPECT_EQ(config.client_threads, 5u);
  EXPECT_EQ(config.read_threads, 5u);
  EXPECT_EQ(config.rocksdb_threads, 4u);
}

TEST(MachineTest, CachesAndBuffersLeaveHalfOfTheMemory) {
  for (uint64_t bytes = kMemoryBytesMin; bytes <= kUsualMemoryBytes; bytes += 128 * kMiB) {
    const CommandLine line = Fitted({bytes, 1}, {});
    EXPECT_LE(CachesAndBuffers(line.config), bytes / 2);
    EXPECT_TRUE(line.config.Validate().ok());
    EXPECT_THAT(line.warnings, testing::IsEmpty());
  }
}

TEST(MachineTest, AFlagOverridesItsPart) {
  const Config config = Fitted(kLarge, {"--memory-bytes=268435456", "--block-cache-bytes=1",
                                        "--datum-cache-bytes=2", "--client-threads=4"})
                            .config;
  EXPECT_EQ(config.block_cache_bytes, 1u);
  EXPECT_EQ(config.value_cache_bytes, 2u);
  EXPECT_EQ(config.write_buffer_bytes, 32 * kMiB);
  EXPECT_EQ(config.client_threads, 4u);
  EXPECT_THAT(Fitted({512 * kMiB, 1}, {"--memory-bytes=1073741824"}).warnings,
              testing::ElementsAre(testing::HasSubstr("--memory-bytes in_use=536870912")));
}

}  // namespace
}  // namespace server
