// SPDX-License-Identifier: Apache-2.0
//
// Compares ways to store large values (docs/adr/0010). Each writes random bytes to random keys and
// compacts often. Then it reads the keys without the caches, and deletes them all.
//
//   bazel run //tests/bench/store:layout_bench

#include <sys/resource.h>

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "glog/logging.h"
#include "store/engine/rocks_engine.h"
#include "store/format/state_format.h"
#include "store/kv_machine.h"

namespace store {
namespace {

using etcdserverpb::InternalRaftRequest;

constexpr size_t kLiveBytes = 200 << 20;
// Each round writes as much as is live, and ends with a compaction.
constexpr int kRounds = 4;

struct Layout {
  const char* name;
  bool by_reference;
  bool blob_files;
};

struct Cost {
  double cpu_us = 0;
  double written_bytes = 0;
};

Cost CostSince(const Cost& before = {}) {
  rusage usage = {};
  getrusage(RUSAGE_SELF, &usage);
  const auto micros = [](const timeval& time) { return time.tv_sec * 1'000'000 + time.tv_usec; };
  return {static_cast<double>(micros(usage.ru_utime) + micros(usage.ru_stime)) - before.cpu_us,
          512.0 * static_cast<double>(usage.ru_oublock) - before.written_bytes};
}

class Bench {
 public:
  Bench(const Layout& layout, size_t value_bytes)
      : value_bytes_(value_bytes), keys_(kLiveBytes / value_bytes) {
    CHECK(mkdtemp(directory_.data()) != nullptr);
    auto engine = RocksEngine::Open({.directory = directory_,
                                     .block_cache_bytes = 16 << 20,
                                     .blob_bytes_min = layout.blob_files ? kApartBytesMin : 0});
    machine_ =
        KvMachine::Open(std::move(engine).value(), {.index = {.cache_bytes = 16 << 20}}).value();
    if (layout.by_reference) Apply(EncodeFormat(kFormatOfValuesApart), raft::EntryKind::kFormat);
    std::printf("%-28s%8zu", layout.name, value_bytes);
  }
  ~Bench() {
    machine_.reset();
    std::filesystem::remove_all(directory_);
  }
  Bench(const Bench&) = delete;
  Bench& operator=(const Bench&) = delete;

  void Run() {
    for (size_t key = 0; key < keys_; ++key) Put(key);
    Compact();
    Cost before = CostSince();
    for (int round = 0; round < kRounds; ++round) {
      for (size_t i = 0; i < keys_; ++i) Put(random_.Below(keys_));
      Compact();
    }
    const Cost puts = CostSince(before);
    const double disk_bytes = DiskBytes();
    before = CostSince();
    for (size_t i = 0; i < keys_; ++i) Get(random_.Below(keys_));
    const Cost gets = CostSince(before);
    before = CostSince();
    InternalRaftRequest all;
    all.mutable_delete_range()->set_key("0");
    all.mutable_delete_range()->set_range_end("a");
    Apply(all.SerializeAsString());
    Compact();
    const auto keys = static_cast<double>(keys_);
    std::printf("%12.1f%12.1f%14.2f%12.2f%16.2f\n", puts.cpu_us / keys / kRounds,
                gets.cpu_us / keys, puts.written_bytes / kLiveBytes / kRounds,
                disk_bytes / kLiveBytes, CostSince(before).written_bytes / kLiveBytes);
  }

 private:
  void Apply(std::string command, raft::EntryKind kind = raft::EntryKind::kCommand) {
    auto entry = std::make_shared<raft::Entry>();
    entry->index = machine_->applied().index + 1;
    entry->term = raft::Term(1);
    entry->kind = kind;
    entry->command = std::move(command);
    const raft::ApplyItem item{entry, true};
    std::vector<raft::ApplyResult> results;
    machine_->Apply({&item, 1}, &results);
    CHECK(results.at(0).status.ok()) << results.at(0).status;
    machine_->SettleIfDue();
  }

  void Put(size_t key) {
    InternalRaftRequest request;
    request.mutable_put()->set_key(std::to_string(key));
    std::string& value = *request.mutable_put()->mutable_value();
    value.resize(value_bytes_);
    for (size_t at = 0; at + sizeof(uint64_t) <= value.size(); at += sizeof(uint64_t)) {
      const uint64_t word = random_.Next();
      std::memcpy(&value[at], &word, sizeof word);
    }
    Apply(request.SerializeAsString());
  }

  void Get(size_t key) {
    etcdserverpb::RangeRequest request;
    request.set_key(std::to_string(key));
    etcdserverpb::RangeResponse response;
    CHECK(machine_->Range(request, 1, &response).ok());
    CHECK_EQ(response.kvs(0).value().size(), value_bytes_);
  }

  void Compact() {
    InternalRaftRequest request;
    request.mutable_compaction()->set_revision(machine_->revision());
    Apply(request.SerializeAsString());
    for (bool more = true; more;) more = machine_->CompactStep(2000).value();
    for (bool more = true; more;) more = machine_->ReclaimStep({}).value();
  }

  double DiskBytes() const {
    double bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(directory_)) {
      std::error_code deleted;
      const uintmax_t size = file.file_size(deleted);
      if (!deleted) bytes += static_cast<double>(size);
    }
    return bytes;
  }

  const size_t value_bytes_;
  const size_t keys_;
  std::string directory_ = "/var/tmp/datum-layout-XXXXXX";
  base::Random random_{1};
  std::unique_ptr<KvMachine> machine_;
};

}  // namespace
}  // namespace store

int main(int /*argc*/, char** argv) {
  google::InitGoogleLogging(argv[0]);
  std::printf("%-28s%8s%12s%12s%14s%12s%16s\n", "layout", "value B", "put CPU us", "get CPU us",
              "written/byte", "disk/live", "delete writes");
  for (const size_t value_bytes : {4096, 100'000}) {
    for (const store::Layout& layout :
         {store::Layout{"copies", false, false}, store::Layout{"copies, blob files", false, true},
          store::Layout{"by reference", true, false},
          store::Layout{"by reference, blob files", true, true}}) {
      store::Bench(layout, value_bytes).Run();
    }
  }
  return 0;
}
