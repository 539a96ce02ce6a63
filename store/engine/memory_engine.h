// SPDX-License-Identifier: Apache-2.0
//
// memory_engine.h: an engine in memory. After a crash it has the state of the last flush, as
// RocksDB has.
//
// Each key has several versions, by batch number: those that views and the last flush still need.
// Records are dropped as early as the interface allows: at once, and also from views and from the
// flushed state.

#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "store/engine/engine.h"

namespace store {

// Has the role of the directory of a real engine: it outlives the engines that are opened on it.
// Threads: any.
class MemoryDisk {
 public:
  MemoryDisk() = default;
  MemoryDisk(const MemoryDisk&) = delete;
  MemoryDisk& operator=(const MemoryDisk&) = delete;

  // Returns to the state of the last flush. Requires: no engine, view or cursor uses this disk.
  void Crash();

  // The flushed state as bytes in a portable format, and the reverse.
  std::string Export() const;
  // Errors: DataLoss if the bytes are damaged.
  static absl::StatusOr<std::shared_ptr<MemoryDisk>> Import(std::string_view bytes);

  // Damages a record: reads of it return DataLoss, also in views.
  void DamageKey(Family family, std::string_view key);
  // Damages the record with this number, counted through all families. False if there are fewer.
  bool DamageRecord(size_t place);
  // The next write or flush finds damage. After that nothing is written.
  void DamageWrites();

 private:
  friend class MemoryEngine;
  friend class MemoryView;
  friend class MemoryCursor;

  // A value and the batch that wrote it. No value means that the key was deleted.
  struct Version {
    uint64_t batch = 0;
    std::optional<std::string> value;
  };
  // Sorted from old to new. Never empty.
  using Versions = std::vector<Version>;
  using Records = std::map<std::string, Versions, std::less<>>;

  void Write(std::span<const WriteOperation> operations);
  void Flush();
  // The value of the key after `batch`, or null. Requires: mutex_ is held.
  static const std::string* ValueAt(const Versions& versions, uint64_t batch);
  // Removes versions that no reader can need. Requires: mutex_ is held.
  void Prune(Versions* versions) const;
  // True if a view is at a batch in [from, until). Requires: mutex_ is held.
  bool Needed(uint64_t from, uint64_t until) const;
  // Requires: mutex_ is held.
  absl::Status CheckRecord(Family family, std::string_view key) const;

  mutable std::mutex mutex_;
  Records records_[kFamilyCount];
  uint64_t last_batch_ = 0;
  uint64_t flushed_batch_ = 0;
  // The number of views at each batch.
  std::map<uint64_t, int> views_;
  // Keys whose newest version is a delete. The next flush removes them.
  std::vector<std::pair<Family, std::string>> deleted_;
  std::set<std::pair<Family, std::string>, std::less<>> damaged_;
  bool writes_damaged_ = false;
};

class MemoryEngine final : public Engine {
 public:
  explicit MemoryEngine(std::shared_ptr<MemoryDisk> disk);

  absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override;
  std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override;
  void Write(std::span<const WriteOperation> operations) override;
  std::shared_ptr<const Reader> NewView() const override;
  void Flush() override;
  absl::StatusOr<bool> GetPersisted(Family family, std::string_view key,
                                    OnValue on_value) const override;
  void DropKeysBelow(Family family, std::string_view bound) override;
  void DropValuesBelow(Family family, std::string_view bound) override;
  absl::StatusOr<std::vector<Extent>> Extents(Family family) const override;
  absl::StatusOr<bool> Erase(Family family, std::span<const std::string> keys) override;
  absl::Status damage() const override;
  void Retire() override;
  // Errors: Unimplemented, because there is no directory to copy to.
  absl::Status Checkpoint(const std::string& directory) override;
  uint64_t PhysicalBytes() const override;
  uint64_t EstimateRecords(Family family) const override;
  uint64_t EstimateBytes(Family family, std::string_view begin,
                         std::string_view end) const override;

 private:
  const std::shared_ptr<MemoryDisk> disk_;
  std::atomic<bool> retired_{false};
};

}  // namespace store
