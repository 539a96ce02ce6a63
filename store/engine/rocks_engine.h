// SPDX-License-Identifier: Apache-2.0
//
// rocks_engine.h: the engine on RocksDB 7.8.3.
//
// It uses no write-ahead log. Every flush covers all families at once (atomic_flush). An explicit
// flush of only some families could make the applied index newer than the data
// (facebook/rocksdb#11148).
//
// If background work of RocksDB fails to write, the process ends, and the next start replays the
// Raft log. Unreadable files and wrong checksums are damage.
//
// Old records are removed by deleting whole files, and by a compaction filter (rocks_dropper.h).
//
// docs/design/rocksdb.md lists the known bugs of this version, and the guards against them.

#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "store/engine/engine.h"

namespace store {

// Fixed memory limits and other options.
struct RocksOptions {
  // Created if it does not exist. Its parent directory must exist.
  std::string directory;
  size_t block_cache_bytes = 256 << 20;
  // The limit for all write buffers together. Reaching it flushes all families.
  size_t write_buffers_bytes = 256 << 20;
  // The limit for the write buffer of one family. Reaching it flushes all families.
  // It is at most half of the limit for all.
  size_t family_write_buffer_bytes = 64 << 20;
  // The size of a block, and of a file that a compaction writes.
  size_t block_bytes = 16 << 10;
  size_t file_bytes = 64 << 20;
  // The size of a write past the page cache. A multiple of 4 KiB.
  size_t direct_bytes = 1 << 20;
  // If not 0, values of this size go into blob files. Only tests/bench/store sets it: checkpoints
  // and the scrub do not know these files.
  size_t blob_bytes_min = 0;
  // RocksDB's own threads for flushes and compactions.
  int background_jobs = 2;
  // Called after a flush has written its file, and before that file counts. May block, or be empty.
  std::function<void()> before_durable;
};

class RocksEngine final : public Engine {
 public:
  // Errors: DataLoss if files are unreadable or missing; Internal if the directory cannot be used,
  //         or is locked by another process; those of CheckNotNewer. The message names the
  //         directory.
  static absl::StatusOr<std::unique_ptr<Engine>> Open(const RocksOptions& options);
  // FailedPrecondition if the state has a column family that this build does not know. OK for a
  // missing or damaged directory. Changes no file.
  static absl::Status CheckNotNewer(const std::string& directory);

  // Does not flush. The log has everything that was not flushed.
  ~RocksEngine() override;

  absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override;
  std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override;
  void Write(std::span<const WriteOperation> operations) override;
  std::shared_ptr<const Reader> NewView() const override;
  void Flush() override;
  void NoteValuesCached(bool are_cached) override;
  absl::StatusOr<bool> GetPersisted(Family family, std::string_view key,
                                    OnValue on_value) const override;
  void DropKeysBelow(Family family, std::string_view bound) override;
  void DropValuesBelow(Family family, std::string_view bound) override;
  absl::StatusOr<std::vector<Extent>> Extents(Family family) const override;
  absl::StatusOr<bool> Erase(Family family, std::span<const std::string> keys) override;
  void Compact(Family family, uint64_t room_bytes) override;
  bool Sweep(Family family, uint64_t live_bytes, uint64_t room_bytes) override;
  bool TidyStep(uint64_t room_bytes) override;
  absl::Status damage() const override;
  absl::Status CheckFiles() const override;
  absl::StatusOr<Scrubbed> ScrubStep(uint64_t bytes_max) override;
  void Retire() override;
  absl::Status Checkpoint(const std::string& directory) override;
  uint64_t PhysicalBytes() const override;
  uint64_t EstimateRecords(Family family) const override;
  uint64_t EstimateBytes(Family family, std::string_view begin,
                         std::string_view end) const override;

  // The open database, shared with views.
  class Database;

 private:
  explicit RocksEngine(std::shared_ptr<Database> database);

  const std::shared_ptr<Database> database_;
};

}  // namespace store
