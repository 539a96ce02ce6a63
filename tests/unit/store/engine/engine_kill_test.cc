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

// Gives the first `count` datums the number of a batch as their value.
void WriteDatums(Engine* engine, int64_t count, uint64_t batch) {
  std::vector<std::string> keys;
  for (int64_t key = 0; key < count; ++key) keys.push_back(RevisionKey({key, 0}));
  const std::string value = std::to_string(batch);
  std::vector<WriteOperation> datums;
  for (const std::string& key : keys) datums.push_back({Family::kDatum, false, key, value});
  engine->WriteSorted(datums);
}

// Mixes ingested files with writes to the buffer, and checks what readers see.
[[noreturn]] void WriteSortedForever(Engine* engine, base::Random random) {
  while (true) {
    const auto view = engine->NewView();
    const Records before = Read(*view, Family::kDatum, "", "");
    const uint64_t batch = LastBatch(*engine);
    const int64_t count = 1 + static_cast<int64_t>(random.Below(400));
    WriteDatums(engine, count, batch);
    Records expected = before;
    expected.resize(std::max<size_t>(expected.size(), count));
    for (int64_t key = 0; key < count; ++key) {
      expected[key] = {RevisionKey({key, 0}), std::to_string(batch)};
    }
    if (Read(*view, Family::kDatum, "", "") != before) _exit(3);
    if (Read(*engine, Family::kDatum, "", "") != expected) _exit(4);
  }
}

[[noreturn]] void CheckAndWriteSortedUntilKilled(const std::string& directory, uint64_t life) {
  const auto engine = OpenRocks(directory);
  // No datum is newer than the last batch, or than a datum that is written more often.
  uint64_t newest = LastBatch(*engine);
  for (const auto& [key, batch] : Read(*engine, Family::kDatum, "", "")) {
    if (std::stoull(batch) > newest) _exit(2);
    newest = std::stoull(batch);
  }
  base::Random random(life);
  std::thread(WriteSortedForever, engine.get(), random).detach();
  for (uint64_t left = 1 + random.Below(8000); left > 0; --left) {
    std::string number;
    AppendFixed64(&number, LastBatch(*engine) + 1);
    const WriteOperation batch{Family::kApplied, false, kBatchName, number};
    engine->Write({&batch, 1});
  }
  _exit(engine->damage().ok() ? 0 : 5);
}

TEST(EngineKillTest, SortedWritesAreNeverDurableBeforeEarlierWrites) {
  const std::string directory = TestDirectory("sorted");
  for (uint64_t life = 0; life < 25; ++life) {
    ASSERT_EXIT(CheckAndWriteSortedUntilKilled(directory, life), ::testing::ExitedWithCode(0), "");
  }
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace store
