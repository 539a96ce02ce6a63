// SPDX-License-Identifier: Apache-2.0
//
// A process writes batches to RocksDB and ends by _exit at a random point. After that, RocksDB must
// contain exactly the first N batches, in all families. N must not be lower than at the last flush.
//
// This test is a binary of its own, because RocksDB's threads do not survive a fork.

#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <string>
#include <thread>

#include "base/random.h"
#include "gtest/gtest.h"
#include "store/engine/memory_engine.h"
#include "tests/unit/store/engine/engine_history.h"

namespace store {
namespace {

// Writes batches, and reports each flush to the parent, until the process ends.
[[noreturn]] void WriteUntilKilled(const std::string& directory, uint64_t seed, int told_fd,
                                   uint64_t lives) {
  auto engine = OpenRocks(directory);
  // Its compactions must not flush a part of the families.
  std::thread([tidied = engine.get()] {
    while (true) tidied->TidyStep(UINT64_MAX);
  }).detach();
  base::Random random(seed + lives);
  const uint64_t last = LastBatch(*engine) + 20 + random.Below(600);
  for (uint64_t number = LastBatch(*engine) + 1; number <= last; ++number) {
    const Batch batch = MakeBatch(seed, number);
    engine->Write(batch.operations);
    if (random.Chance(0.005)) {
      engine->Flush();
      if (write(told_fd, &number, sizeof number) != sizeof number) _exit(2);
    }
  }
  _exit(0);
}

TEST(EngineKillTest, AKilledProcessLeavesOnlyCompleteBatches) {
  constexpr uint64_t kSeed = 77;
  const std::string directory = TestDirectory("killed");
  for (uint64_t life = 0; life < 8; ++life) {
    int told[2];
    ASSERT_EQ(pipe(told), 0);
    const pid_t child = fork();
    ASSERT_GE(child, 0);
    if (child == 0) WriteUntilKilled(directory, kSeed, told[1], life);
    close(told[1]);
    uint64_t flushed = 0;
    for (uint64_t number = 0; read(told[0], &number, sizeof number) == sizeof number;) {
      flushed = number;
    }
    close(told[0]);
    int status = 0;
    ASSERT_EQ(waitpid(child, &status, 0), child);
    ASSERT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0);

    const pid_t checker = fork();
    ASSERT_GE(checker, 0);
    if (checker == 0) {
      auto rocks = OpenRocks(directory);
      const uint64_t stands_at = LastBatch(*rocks);
      MemoryEngine memory(std::make_shared<MemoryDisk>());
      for (uint64_t number = 1; number <= stands_at; ++number) {
        memory.Write(MakeBatch(kSeed, number).operations);
      }
      ExpectSame(*rocks, memory, {});
      EXPECT_GE(stands_at, flushed);
      EXPECT_EQ(PersistedBatch(*rocks), stands_at);
      const bool failed = ::testing::Test::HasFailure();
      rocks.reset();
      _exit(failed ? 1 : 0);
    }
    ASSERT_EQ(waitpid(checker, &status, 0), checker);
    ASSERT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0) << "life " << life;
  }
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace store
