// SPDX-License-Identifier: Apache-2.0

#include "server/backups/offline_state.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/status.h"
#include "store/engine/rocks_engine.h"

namespace server {
namespace {

constexpr size_t kBatchEntriesMax = 256;
constexpr size_t kBatchBytesMax = 4 << 20;
constexpr size_t kCacheBytes = 16 << 20;
constexpr size_t kCompactStepRecords = 2000;

absl::StatusOr<std::unique_ptr<store::Engine>> OpenWithBuffers(const std::string& directory,
                                                               size_t bytes) {
  return store::RocksEngine::Open(
      {.directory = directory, .block_cache_bytes = kCacheBytes, .write_buffers_bytes = bytes});
}

}  // namespace

absl::StatusOr<std::unique_ptr<store::Engine>> OpenOfflineEngine(const std::string& directory) {
  return OpenWithBuffers(directory, 64 << 20);
}

absl::StatusOr<std::unique_ptr<store::KvMachine>> OpenOfflineState(const std::string& directory) {
  // A replay writes faster than RocksDB flushes, and the buffers then take twice this size.
  ASSIGN_OR_RETURN(auto engine, OpenWithBuffers(directory, 32 << 20));
  store::KvMachineOptions options = {.spool_path = directory + "/spool"};
  options.index.cache_bytes = kCacheBytes;
  options.index.value_cache_bytes = kCacheBytes / 4;
  options.index.recent_bytes = kCacheBytes;
  return store::KvMachine::Open(std::move(engine), options);
}

size_t ApplyEntries(std::span<const raft::EntryRef> entries, store::KvMachine* machine,
                    int64_t revision_max) {
  size_t next = 0;
  std::vector<raft::ApplyItem> batch;
  std::vector<raft::ApplyResult> results;
  while (next < entries.size() && !machine->lost() && machine->revision() < revision_max) {
    // An entry makes one revision at most.
    const size_t count = std::min({entries.size() - next, kBatchEntriesMax,
                                   static_cast<size_t>(revision_max - machine->revision())});
    batch.clear();
    for (size_t bytes = 0; batch.size() < count && bytes < kBatchBytesMax; ++next) {
      batch.push_back({entries[next]});
      bytes += entries[next]->command.size();
    }
    machine->Apply(batch, &results);
    machine->SettleIfDue();
  }
  return next;
}

absl::Status TidyOfflineState(store::KvMachine* machine) {
  const int64_t dropped_to = machine->dropped_to();
  // The work for a trim always takes several steps.
  int steps = 0;
  for (bool more = true; more; ++steps) {
    ASSIGN_OR_RETURN(more, machine->CompactStep(kCompactStepRecords));
  }
  for (bool more = steps > 1 || machine->dropped_to() != dropped_to; more;) {
    ASSIGN_OR_RETURN(more, machine->ReclaimStep({}));
  }
  return absl::OkStatus();
}

}  // namespace server
