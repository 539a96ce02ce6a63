// SPDX-License-Identifier: Apache-2.0
//
// write_gate.h: keeps a range of keys out of the write buffers for a moment.
//
// RocksDB flushes by itself before it compacts a range that has keys in a write buffer, and that
// flush can leave out a family (facebook/rocksdb#11148). So the engine closes the range, flushes if
// necessary, and opens the range when the compaction has begun.
//
// Threads: Pass and Open from any; Close and Flush from one at a time each.

#pragma once

#include <array>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <span>
#include <string>

#include "absl/functional/function_ref.h"
#include "store/engine/engine.h"

namespace store {

// The keys from `first` to `last`, both included.
struct FamilyRange {
  Family family = Family::kDatum;
  std::string first;
  std::string last;
};

class WriteGate {
 public:
  // Calls `write` as soon as none of the operations is in the closed range.
  void Pass(std::span<const WriteOperation> operations, absl::FunctionRef<void()> write);
  // Calls `flush`, which must empty the write buffers of all that was written before.
  void Flush(absl::FunctionRef<void()> flush);

  // Returns true if the write buffers may have keys of the range.
  bool Close(const FamilyRange& range);
  void Open();

 private:
  // The lowest key that was written to each family.
  using Lowest = std::array<std::optional<std::string>, kFamilyCount>;

  // Requires: mutex_ is held.
  bool IsClosedFor(std::span<const WriteOperation> operations) const;

  std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_.
  std::optional<FamilyRange> closed_;
  int writers_ = 0;
  Lowest unflushed_;
  Lowest flushing_;
};

}  // namespace store
