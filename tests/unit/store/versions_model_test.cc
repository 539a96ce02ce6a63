// SPDX-License-Identifier: Apache-2.0
//
// Runs random histories with transactions, leases, compactions, background work, flushes, crashes
// and replays. Every answer, and every read at every revision, must equal those of the model. A
// replay must give the same answers again. A read that meets damage may only fail.

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"
#include "store/engine/memory_engine.h"
#include "store/engine/rocks_engine.h"
#include "store/format/errors.h"
#include "store/kv_machine.h"
#include "tests/unit/store/forwarding_engine.h"
#include "tests/unit/store/random_requests.h"
#include "tests/unit/store/version_model.h"

namespace store {
namespace {

using etcdserverpb::InternalRaftRequest;

const std::string kZero(1, '\0');

// An engine that also flushes by itself, as RocksDB does when its buffers are full.
class RestlessEngine final : public ForwardingEngine {
 public:
  RestlessEngine(std::unique_ptr<Engine> engine, uint64_t seed)
      : ForwardingEngine(std::move(engine)), random_(seed) {}

  void Write(std::span<const WriteOperation> operations) override {
    ForwardingEngine::Write(operations);
    if (random_.Chance(0.1)) Flush();
  }

 private:
  base::Random random_;
};

// Keeps the data of an engine when the machine crashes.
class Ground {
 public:
  virtual ~Ground() = default;
  virtual std::unique_ptr<Engine> Open() = 0;
  virtual void Crash() = 0;
};

class MemoryGround final : public Ground {
 public:
  std::unique_ptr<Engine> Open() override {
    return std::make_unique<RestlessEngine>(std::make_unique<MemoryEngine>(disk_), ++opened_);
  }
  void Crash() override { disk_->Crash(); }

 private:
  std::shared_ptr<MemoryDisk> disk_ = std::make_shared<MemoryDisk>();
  uint64_t opened_ = 0;
};

// RocksDB has no WAL here. So a close without a flush is a crash.
class RocksGround final : public Ground {
 public:
  explicit RocksGround(uint64_t seed)
      : directory_(std::string(std::getenv("TEST_TMPDIR")) + "/state-" + std::to_string(seed)) {}
  ~RocksGround() override { std::filesystem::remove_all(directory_); }
  std::unique_ptr<Engine> Open() override {
    RocksOptions options;
    options.directory = directory_;
    options.family_write_buffer_bytes = 64 << 10;
    auto engine = RocksEngine::Open(options);
    EXPECT_TRUE(engine.ok()) << engine.status();
    return *std::move(engine);
  }
  void Crash() override {}

 private:
  const std::string directory_;
};

class RandomHistory {
 public:
  RandomHistory(uint64_t seed, Ground* ground) : random_(seed), ground_(ground) { OpenMachine(); }

  void Run(int steps) {
    for (int i = 0; i < steps && !::testing::Test::HasFailure(); ++i) Step();
    CheckReads();
  }

  int crashes() const { return crashes_; }
  int64_t compactions_done() const { return compactions_done_; }

 private:
  void Step() {
    const uint64_t what = random_.Below(100);
    if (what < 2) {
      // These changes are stored in packs.
      ApplyNew(40, /*only_puts=*/true);
    } else if (what < 60) {
      ApplyNew(1 + random_.Below(6));
    } else if (what < 80) {
      auto more = machine_->CompactStep(1 + random_.Below(8));
      ASSERT_TRUE(more.ok()) << more.status();
      if (!*more) ++compactions_done_;
    } else if (what < 85) {
      machine_->SettleIfDue();
      machine_->CountStep();
      if (random_.Chance(0.5)) machine_->Flush();
    } else if (what < 88) {
      const auto persisted = machine_->persisted_applied();
      ReadUntilDamage();
      CrashAndReplay(persisted);
    } else {
      CheckReads();
    }
  }

  void OpenMachine() {
    KvMachineOptions options;
    options.index.cache_bytes = random_.Chance(0.5) ? 0 : 1 << 20;
    options.index.recent_bytes = random_.Chance(0.5) ? 0 : 100 << 10;
    options.index.counted_block_keys = 1 + static_cast<int64_t>(random_.Below(4));
    const auto breaks = [this] { return --moves_until_damage_ == 0; };
    auto machine = KvMachine::Open(
        std::make_unique<InterruptedEngine>(ground_->Open(), [] {}, breaks), options);
    ASSERT_TRUE(machine.ok()) << machine.status();
    machine_ = *std::move(machine);
  }

  void ApplyNew(uint64_t count, bool only_puts = false) {
    std::vector<raft::ApplyItem> items;
    for (uint64_t i = 0; i < count; ++i) {
      auto entry = std::make_shared<raft::Entry>();
      entry->index = raft::Index(log_.size() + 1);
      entry->term = raft::Term(3);
      InternalRaftRequest request = only_puts ? InternalRaftRequest() : requests_.Next();
      if (only_puts) request.mutable_put()->set_key(requests_.Key());
      entry->command = request.SerializeAsString();
      log_.push_back(entry);
      refusals_.emplace_back();
      answers_.push_back(model_.Apply(request, &refusals_.back()));
      hashes_.push_back(0);
      items.push_back({entry, true});
    }
    ApplyAndCompare(items);
  }

  void ApplyAndCompare(const std::vector<raft::ApplyItem>& items) {
    std::vector<raft::ApplyResult> results;
    machine_->Apply(items, &results);
    ASSERT_EQ(results.size(), items.size());
    for (size_t i = 0; i < items.size(); ++i) {
      const size_t at = items[i].entry->index.value() - 1;
      InternalRaftRequest request;
      ASSERT_TRUE(request.ParseFromString(items[i].entry->command));
      EXPECT_EQ(std::string(results[i].status.message()), refusals_[at])
          << request.ShortDebugString();
      if (!results[i].status.ok()) continue;
      EXPECT_EQ(WithoutTerm(request, results[i].response, 3), answers_[at])
          << request.ShortDebugString();
    }
    uint64_t& hash = hashes_[items.back().entry->index.value() - 1];
    if (hash != 0) {
      EXPECT_EQ(machine_->state_hash(), hash) << "a replay must lead to the same state";
    }
    hash = machine_->state_hash();
  }

  void ReadUntilDamage() {
    const int64_t oldest = std::max<int64_t>(model_.compact_revision(), 1);
    moves_until_damage_ = static_cast<int64_t>(random_.Between(1, 40));
    for (int i = 0; i < 10 && moves_until_damage_ > 0; ++i) {
      const int64_t at = oldest + random_.Below(model_.revision() - oldest + 1);
      CheckRange("a", kZero, at);
    }
    moves_until_damage_ = 0;
  }

  void CrashAndReplay(const absl::StatusOr<raft::LogPosition>& persisted) {
    ++crashes_;
    ASSERT_TRUE(persisted.ok()) << persisted.status();
    machine_.reset();
    ground_->Crash();
    OpenMachine();
    ASSERT_GE(machine_->applied().index, persisted->index);
    while (machine_->applied().index.value() < log_.size()) {
      std::vector<raft::ApplyItem> items;
      const uint64_t count = 1 + random_.Below(9);
      for (uint64_t at = machine_->applied().index.value();
           at < log_.size() && items.size() < count; ++at) {
        items.push_back({log_[at], true});
      }
      ApplyAndCompare(items);
      if (random_.Chance(0.3)) {
        ASSERT_TRUE(machine_->CompactStep(1 + random_.Below(8)).ok());
      }
    }
  }

  void CheckReads() {
    ASSERT_EQ(machine_->revision(), model_.revision());
    ASSERT_EQ(machine_->compact_revision(), model_.compact_revision());
    ASSERT_EQ(static_cast<int64_t>(machine_->logical_bytes()), model_.live_bytes());
    const int64_t oldest = std::max<int64_t>(model_.compact_revision(), 1);
    CheckHash(oldest + random_.Below(model_.revision() - oldest + 1));
    CheckRange("a", kZero, 0);
    for (int64_t at = std::max(oldest, model_.revision() - 40); at <= model_.revision(); ++at) {
      CheckRange("a", kZero, at);
    }
    CheckRange("a", kZero, oldest);
    CheckRange(requests_.Key(), requests_.Key(), oldest);
    CheckRange(requests_.Key(), "", oldest + random_.Below(model_.revision() - oldest + 1));
    CheckRefused(model_.revision() + 1, Error::kFutureRevision);
    if (oldest > 1) CheckRefused(oldest - 1, Error::kCompacted);
  }

  // A revision always has the same hash, even after crashes, flushes, compactions and drops.
  void CheckHash(int64_t revision) {
    const auto hash = machine_->HashKv(revision);
    ASSERT_TRUE(hash.ok()) << hash.status();
    const auto [known, added] = kv_hashes_.emplace(revision, hash->hash);
    EXPECT_EQ(known->second, hash->hash) << "at " << revision;
    kv_hashes_compared_ += added ? 0 : 1;
  }

  void CheckRange(const std::string& key, const std::string& range_end, int64_t revision) {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    request.set_range_end(range_end);
    request.set_revision(revision);
    request.set_limit(random_.Below(6));
    etcdserverpb::RangeResponse response;
    const bool may_fail = moves_until_damage_ > 0;
    const absl::Status status = machine_->Range(request, 3, &response);
    if (may_fail && machine_->lost() && !status.ok()) return;
    ASSERT_TRUE(status.ok()) << status << " at " << revision;
    const auto expected = model_.Range(key, range_end, revision);
    EXPECT_EQ(response.count(), static_cast<int64_t>(expected.size())) << "at " << revision;
    const size_t shown =
        request.limit() == 0 ? expected.size() : std::min<size_t>(expected.size(), request.limit());
    EXPECT_EQ(response.more(), shown < expected.size());
    ASSERT_EQ(static_cast<size_t>(response.kvs_size()), shown) << "at " << revision;
    for (size_t i = 0; i < shown; ++i) {
      EXPECT_EQ(response.kvs(i).ShortDebugString(), expected[i].ShortDebugString())
          << "at " << revision << ", compacted to " << model_.compact_revision();
    }
  }

  void CheckRefused(int64_t revision, Error error) {
    etcdserverpb::RangeRequest request;
    request.set_key("a");
    request.set_revision(revision);
    etcdserverpb::RangeResponse response;
    EXPECT_EQ(ErrorOf(machine_->Range(request, 3, &response)), error);
  }

  base::Random random_;
  Ground* const ground_;
  VersionModel model_;
  RandomRequests requests_{&random_, &model_, {}};
  std::unique_ptr<KvMachine> machine_;
  std::vector<raft::EntryRef> log_;
  std::vector<std::string> answers_;
  std::vector<std::string> refusals_;
  // The state hash after each entry that was the last of a batch. 0 for the other entries.
  std::vector<uint64_t> hashes_;
  // HashKV by revision.
  std::map<int64_t, uint32_t> kv_hashes_;
  int kv_hashes_compared_ = 0;
  int crashes_ = 0;
  // The move of any cursor that brings this to 0 fails.
  int64_t moves_until_damage_ = 0;
  int64_t compactions_done_ = 0;
};

TEST(VersionsModelTest, TheMemoryEngineEqualsTheModel) {
  int crashes = 0;
  int64_t compactions = 0;
  for (uint64_t seed = 1; seed <= 150; ++seed) {
    SCOPED_TRACE(seed);
    MemoryGround ground;
    RandomHistory history(seed, &ground);
    history.Run(200);
    if (HasFailure()) FAIL() << "seed " << seed;
    crashes += history.crashes();
    compactions += history.compactions_done();
  }
  EXPECT_GT(crashes, 300);
  EXPECT_GT(compactions, 300);
}

TEST(VersionsModelTest, RocksDbEqualsTheModel) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    SCOPED_TRACE(seed);
    RocksGround ground(seed);
    RandomHistory history(seed, &ground);
    history.Run(250);
    if (HasFailure()) FAIL() << "seed " << seed;
  }
}

}  // namespace
}  // namespace store
