// SPDX-License-Identifier: Apache-2.0
//
// What large values, deletes and compactions cost in writes, files and disk space, on RocksDB.

#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/random.h"
#include "gtest/gtest.h"
#include "store/engine/rocks_engine.h"
#include "store/format/state_format.h"
#include "store/kv_machine.h"
#include "store/retention/records.h"
#include "tests/unit/store/file_damage.h"
#include "tests/unit/store/forwarding_engine.h"
#include "tests/unit/store/restored_state.h"
#include "tests/unit/store/retention_model.h"

namespace store {
namespace {

using etcdserverpb::InternalRaftRequest;

constexpr size_t kMiB = 1 << 20;

struct Written {
  size_t bytes = 0;
  size_t largest_batch = 0;
  std::map<Family, size_t> bytes_in;
};

class MeteredEngine final : public ForwardingEngine {
 public:
  MeteredEngine(std::unique_ptr<Engine> engine, Written* written)
      : ForwardingEngine(std::move(engine)), written_(written) {}

  void Write(std::span<const WriteOperation> operations) override {
    size_t bytes = 0;
    for (const WriteOperation& operation : operations) {
      bytes += operation.key.size() + operation.value.size();
      written_->bytes_in[operation.family] += operation.value.size();
    }
    written_->bytes += bytes;
    written_->largest_batch = std::max(written_->largest_batch, bytes);
    ForwardingEngine::Write(operations);
  }

 private:
  Written* const written_;
};

class SpaceTest : public testing::Test {
 protected:
  SpaceTest() {
    std::filesystem::remove_all(directory_);
    Restart();
  }

  // Without a flush, this is a crash. The log is applied again.
  void Restart() {
    machine_.reset();
    auto rocks =
        RocksEngine::Open({.directory = directory_, .family_write_buffer_bytes = 4 * kMiB});
    auto metered = std::make_unique<MeteredEngine>(*std::move(rocks), &written_);
    engine_ = metered.get();
    machine_ = KvMachine::Open(std::move(metered), {}).value();
    CatchUp();
  }

  void CatchUp() {
    for (size_t at = machine_->applied().index.value(); at < log_.size(); ++at) {
      const raft::ApplyItem item{log_[at], true};
      std::vector<raft::ApplyResult> results;
      machine_->Apply({&item, 1}, &results);
      ASSERT_TRUE(results.at(0).status.ok()) << results.at(0).status;
    }
  }

  void Append(raft::EntryKind kind, std::string command) {
    auto entry = std::make_shared<raft::Entry>();
    entry->index = raft::Index(log_.size() + 1);
    entry->term = raft::Term(1);
    entry->kind = kind;
    entry->command = std::move(command);
    log_.push_back(entry);
    CatchUp();
  }
  void Apply(const InternalRaftRequest& request) {
    Append(raft::EntryKind::kCommand, request.SerializeAsString());
  }
  void RaiseFormat(base::Format format = kFormatOfValuesApart) {
    Append(raft::EntryKind::kFormat, EncodeFormat(format));
  }

  void Retain(int64_t versions) {
    InternalRaftRequest request;
    request.mutable_retention()->mutable_set()->mutable_rule()->set_versions(versions);
    Apply(request);
    Pass();
  }
  void Pass() {
    RunRetentionPass(*machine_, [this](const InternalRaftRequest& step) { Apply(step); });
  }

  static std::string Key(int number) { return absl::StrFormat("k%07d", number); }

  void Put(int first, int count, size_t value_bytes) {
    InternalRaftRequest request;
    for (int number = first; number < first + count; ++number) {
      auto* const put = request.mutable_txn()->add_success()->mutable_request_put();
      put->set_key(Key(number));
      std::string& value = *put->mutable_value();
      for (value.reserve(value_bytes); value.size() < value_bytes;) {
        const uint64_t word = random_.Next();
        value.append(reinterpret_cast<const char*>(&word), sizeof word);
      }
      if (request.txn().success_size() == 50) Apply(std::exchange(request, {}));
    }
    if (request.has_txn()) Apply(request);
  }

  void Delete(int first, int count) {
    InternalRaftRequest request;
    request.mutable_delete_range()->set_key(Key(first));
    request.mutable_delete_range()->set_range_end(Key(first + count));
    Apply(request);
  }

  // The changes at the compact revision stay, so a small put comes first.
  void Compact() {
    InternalRaftRequest request;
    request.mutable_put()->set_key("other");
    Apply(request);
    request.Clear();
    request.mutable_compaction()->set_revision(machine_->revision());
    Apply(request);
    while (machine_->CompactStep(1000).value()) continue;
  }

  // RocksDB compacts on its own threads.
  void ReclaimUntil(absl::FunctionRef<bool()> done, const ReclaimLimits& limits = {}) {
    for (int steps = 0; machine_->ReclaimStep(limits).value() || !done(); ++steps) {
      ASSERT_LT(steps, 500'000) << DiskBytes() << " bytes are left";
      std::this_thread::yield();
    }
  }

  size_t DiskBytes() const {
    size_t bytes = 0;
    for (const std::string& path : FilesNamed(directory_, ".sst")) {
      std::error_code deleted;
      const size_t size = std::filesystem::file_size(path, deleted);
      if (!deleted) bytes += size;
    }
    return bytes;
  }

  uint32_t Hash() const { return machine_->HashKv(kNewest).value().hash; }

  const std::string directory_ = absl::StrCat(std::getenv("TEST_TMPDIR"), "/space");
  base::Random random_{1};
  Written written_;
  std::vector<raft::EntryRef> log_;
  Engine* engine_ = nullptr;
  std::unique_ptr<KvMachine> machine_;
};

TEST_F(SpaceTest, AValueIsWrittenOnceAndAnEmptiedStoreNeedsNoRoomToShrink) {
  RaiseFormat();
  Put(0, 400, 64 << 10);
  EXPECT_GT(machine_->size_bytes(), 25 * kMiB);
  Compact();
  Delete(0, 400);
  Compact();
  EXPECT_LT(written_.bytes, 26 * kMiB);
  EXPECT_LT(machine_->size_bytes(), kMiB);
  ReclaimUntil([&] { return DiskBytes() < kMiB; }, {.room_bytes = 0});
}

TEST_F(SpaceTest, AFileIsRewrittenOnlyIfEnoughOfItIsDeadAndThereIsRoom) {
  RaiseFormat();
  Put(0, 50, 64 << 10);
  Delete(0, 25);
  Compact();
  const uint32_t hash = Hash();
  for (const ReclaimLimits& limits : {ReclaimLimits(), {.dead_share = 0.4, .room_bytes = kMiB}}) {
    ReclaimUntil([] { return true; }, limits);
    EXPECT_GT(DiskBytes(), 3 * kMiB);
  }
  ReclaimUntil([&] { return DiskBytes() < 2 * kMiB; }, {.dead_share = 0.4});
  // The crash brings back the records of the values that were erased.
  Restart();
  while (machine_->CompactStep(1000).value()) continue;
  ReclaimUntil([] { return true; }, {.dead_share = 0.4});
  EXPECT_EQ(Hash(), hash);
}

TEST_F(SpaceTest, OldValuesAreMovedApartAlthoughEachFewStepsEndInACrash) {
  Put(0, 200, 64 << 10);
  Compact();
  ReclaimUntil([] { return true; });
  EXPECT_EQ(written_.bytes_in[Family::kValue], 0u);
  RaiseFormat();
  const uint32_t hash = Hash();
  const uint64_t state_hash = machine_->state_hash();
  int crashes = 0;
  for (bool more = true; more; ++crashes) {
    for (int step = 0; more && step < 18; ++step) {
      more = machine_->ReclaimStep({}).value();
      if (step == 15) machine_->Flush();
    }
    if (!more) machine_->Flush();
    Restart();
    ASSERT_EQ(Hash(), hash);
  }
  EXPECT_GT(crashes, 2);
  EXPECT_EQ(machine_->state_hash(), state_hash);
  ReclaimUntil([&] { return DiskBytes() < 14 * kMiB; });
  written_ = {};
  Delete(0, 200);
  Compact();
  EXPECT_LT(written_.bytes, kMiB);
  ReclaimUntil([&] { return DiskBytes() < kMiB; });
}

TEST_F(SpaceTest, ADeleteDoesNotCollectTheCopiesOfAllItsValuesInOneBatch) {
  Put(0, 400, 64 << 10);
  Compact();
  const int64_t before = machine_->revision();
  const uint32_t hash = Hash();
  written_ = {};
  Delete(0, 400);
  EXPECT_LT(written_.largest_batch, 9 * kMiB);
  Restart();
  EXPECT_EQ(machine_->HashKv(before).value().hash, hash);
  Compact();
  ReclaimUntil([&] { return DiskBytes() < kMiB; });
}

TEST_F(SpaceTest, DeletedKeysLeaveNoRecordsEvenIfAReaderOutlivedTheirFlush) {
  Put(0, 10'000, 8);
  Compact();
  etcdserverpb::RangeRequest all;
  all.set_key("k");
  auto reader = machine_->OpenPages(all).value();
  Delete(0, 10'000);
  machine_->Flush();
  Compact();
  reader.reset();
  Compact();
  ReclaimUntil([&] {
    uint64_t bytes = 0;
    for (const Family family : {Family::kDatum, Family::kPresence, Family::kDeleted}) {
      bytes += engine_->EstimateBytes(family, "k", "l");
    }
    return bytes < 2000 && DiskBytes() < 50'000;
  });
}

TEST_F(SpaceTest, PurgedHistoryLeavesADiskThatHasNoRoomForItsFiles) {
  RaiseFormat(base::kNewestFormat);
  Retain(1000);
  Put(1, 2000, 8);
  for (int i = 0; i < 60; ++i) {
    Put(0, 1, 200 << 10);
    Put(1, 1, 50 << 10);
  }
  Compact();
  ReclaimUntil([&] { return DiskBytes() < 17 * kMiB; });
  InternalRaftRequest purge;
  purge.mutable_retention()->mutable_purge()->set_key(Key(0));
  Apply(purge);
  Pass();
  const std::string records = RecordsToRestore(*machine_).value();
  // The restart forgets that there was a purge.
  machine_->Flush();
  Restart();
  ReclaimUntil([&] { return DiskBytes() < 6 * kMiB; }, {.room_bytes = 7 * kMiB});
  EXPECT_TRUE(RecordsToRestore(*machine_).value() == records);
}

TEST_F(SpaceTest, DroppedHistoryLeavesTheDiskWhenItsLastReaderEnds) {
  RaiseFormat(base::kNewestFormat);
  Retain(1);
  Put(1, 2000, 8);
  for (int i = 0; i < 30; ++i) Put(0, 1, 200 << 10);
  Compact();
  const int64_t revision = machine_->revision() - 10;
  const ReclaimLimits limits = {.room_bytes = 2 * kMiB};
  const auto read_after_the_drop = [&](const auto& view) {
    Pass();
    for (int i = 0; i < 3; ++i) ReclaimUntil([] { return true; }, limits);
    return ReadRetained(*view->reader, {revision}, /*with_value=*/true).status();
  };
  EXPECT_TRUE(machine_->WithView(read_after_the_drop).ok());
  ReclaimUntil([&] { return DiskBytes() < 2 * kMiB; }, limits);
}

TEST_F(SpaceTest, ADeleteOfManySmallKeysIsWrittenInPartsAndLeavesNothing) {
  RaiseFormat(base::kNewestFormat);
  Put(0, 200'000, 8);
  written_ = {};
  Delete(0, 200'000);
  EXPECT_LT(written_.largest_batch, 4 * kMiB);
  EXPECT_EQ(machine_->logical_bytes(), 0u);
  Compact();
  ReclaimUntil([&] { return DiskBytes() < kMiB; });
}

TEST_F(SpaceTest, AscendingKeysDoNotLeaveFilesForEachFlush) {
  RaiseFormat();
  constexpr int kFlushes = 100;
  for (int number = 0; number < kFlushes; ++number) {
    Put(number, 1, 2000);
    machine_->Flush();
  }
  // Each flush has written five files.
  ReclaimUntil([&] { return FilesNamed(directory_, ".sst").size() < 60; });
}

}  // namespace
}  // namespace store
