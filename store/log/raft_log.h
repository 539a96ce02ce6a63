// SPDX-License-Identifier: Apache-2.0
//
// raft_log.h: the replicated log on disk. It is the only write-ahead log for clients' writes.
//
// The log is a sequence of append-only segment files (raft_log_format.h). An entry that replaces
// another one is appended like any other, and the later one counts. So nothing is rewritten in
// place, and after a crash the log has either the old end or the new one.
//
// Threads: Append, Sync, Release, Restart: log thread. Read: any. PrepareSegment: any one thread.
// Errors:  if the disk refuses a write or sync, the process ends.

#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/file.h"
#include "base/random.h"
#include "raft/core/configuration.h"
#include "raft/core/types.h"
#include "raft/node/ports.h"
#include "store/log/raft_log_map.h"

namespace store {

struct RaftLogOptions {
  std::string directory;
  // The size of a segment. It is filled with zeros before it is used, because a sync takes half as
  // long if the file does not grow. A batch larger than this gets a larger segment for itself.
  uint64_t segment_bytes = 16 << 20;
  // A start waits for the zeros of a new log's first segment, so that one is short. Each further
  // one has twice the size of the one before it, up to segment_bytes.
  uint64_t first_segment_bytes = 4 << 20;
  // Release keeps at least this much of the log for slow followers.
  uint64_t log_reserve_bytes = 256 << 20;
  // Release also keeps at least this many entries.
  uint64_t log_reserve_entries = 0;
  // Open keeps the entries after this index in memory, for the node's start.
  raft::Index keep_after;
  // The log must exist, because one was created here before. If it does not, that is damage.
  bool must_exist = false;
  uint64_t random_seed = 0;
  // The uuid of the data directory. New segments carry its checksum.
  std::string owner;
  // Called with a description of damage before anything is cut. The caller records durably that
  // this member may have lost acknowledged entries. If it returns an error, Open returns that and
  // changes nothing. Without this function, Open fails if the log is damaged.
  std::function<absl::Status(const std::string& damage)> on_damage;
  // Called with the error before the process ends because the disk refused a write. In the
  // simulator it does not return.
  std::function<void(const absl::Status&)> on_refusal;
};

// The contents of the log that Open found.
struct RaftLogContents {
  // The log begins after this position. 0/0 if no entry was ever released.
  raft::LogPosition base;
  // The terms of the log as (term, index of its first entry), ascending.
  std::vector<raft::LogPosition> term_runs;
  raft::Index last_index;
  // The entries after RaftLogOptions::keep_after.
  std::vector<raft::EntryRef> tail;
  // All configurations in the log with the index of their entry, ascending.
  std::vector<std::pair<raft::Index, raft::Configuration>> configurations;
  // The size of an unfinished write that was cut from the end.
  uint64_t torn_bytes = 0;
  // The file, the offset and what was wrong. The log was cut there, and the removed bytes are kept
  // in files `damaged-<n>`. Empty if there was no damage.
  std::string damage;
};

class RaftLog final : public raft::LogStore {
 public:
  // Opens the log in `options.directory` and reads all of it. Creates it if there is none. Cuts a
  // write that a crash left unfinished. Cuts also everything after damage, once on_damage has
  // returned OK. The rest is durable when Open returns.
  //
  // If the log was damaged, its base may be past the state, or have another term than the state's
  // entry at that index. The caller must then restart the log after the state.
  //
  // Errors: DataLoss for damage without on_damage; otherwise the error of on_damage or of the disk.
  static absl::StatusOr<std::unique_ptr<RaftLog>> Open(base::FileSystem* files,
                                                       const RaftLogOptions& options,
                                                       RaftLogContents* contents);

  void Append(std::span<const raft::EntryRef> entries) override;
  void Sync() override;
  absl::StatusOr<std::vector<raft::EntryRef>> Read(raft::Index from, size_t bytes_max) override;

  // Also removes all earlier segments. Damage in them no longer matters.
  void Restart(raft::LogPosition base) override;
  // Deletes whole segments from the front that have no entry after `through`, as long as
  // log_reserve_bytes and log_reserve_entries remain.
  raft::LogPosition Release(raft::Index through) override;

  // Lowers log_reserve_bytes, or raises it again. Threads: any.
  void LimitReserve(uint64_t bytes) {
    reserve_bytes_ = std::min(bytes, options_.log_reserve_bytes);
  }

  // Closes the segments that Release has deleted, which frees their space. That can take a tenth of
  // a second, so Release does it only for those of its last call. Threads: any.
  void CloseReleased();

  // The size of all batches. Threads: any.
  uint64_t bytes() const;
  // Threads: any.
  raft::Index first_index() const;
  // The file that takes the next entries. Empty during Restart. Threads: any.
  std::string last_path() const;

  // Reserves the next segment file, and fills it with zeros at the pace at which the last one
  // fills. Large batches get no zeros. Without zeros, Append uses a file that grows. So an error
  // here (for example a full disk) is harmless, and the next attempt waits for the next segment.
  absl::Status PrepareSegment();

 private:
  RaftLog(base::FileSystem* files, const RaftLogOptions& options)
      : files_(files), options_(options), random_(options.random_seed) {}

  absl::Status Load(RaftLogContents* contents);
  absl::StatusOr<std::string> ReadBatch(const RaftLogSegment& segment, uint64_t offset) const;
  // Appends to *entries those in `place`, from `*from` on. False once `bytes_max` is reached.
  absl::StatusOr<bool> ReadPlace(const RaftLogMap::Place& place, size_t bytes_max,
                                 raft::Index* from, size_t* bytes,
                                 std::vector<raft::EntryRef>* entries) const;
  absl::Status MakeFirstSegment();
  absl::Status ReserveSpare();
  absl::Status AddZerosToSpare();
  uint64_t first_bytes() const;
  uint64_t next_bytes() const;
  void StartSegment(raft::LogPosition base, bool anew);
  void RemoveSegment(const RaftLogSegment& segment);
  std::string SegmentPath(uint64_t sequence) const;
  // Ends the process if `status` is an error. Failed writes and syncs are never retried.
  void OrDie(const absl::Status& status) const;

  base::FileSystem* const files_;
  const RaftLogOptions options_;
  base::Random random_;

  // Protects released_, and map_, which Read shares with the log thread. Only the log thread
  // changes map_.
  mutable std::mutex mutex_;
  RaftLogMap map_;
  std::vector<std::shared_ptr<RaftLogSegment>> released_;
  std::atomic<uint64_t> reserve_bytes_ = options_.log_reserve_bytes;

  // Owned by the log thread.
  uint64_t next_batch_ = 1;  // number of the next batch
  uint64_t next_sequence_ = 1;
  bool unsynced_ = false;
  std::atomic<uint64_t> last_segment_bytes_ = 0;  // PrepareSegment reads it
  // What this boot has written to the last segment.
  struct Written {
    uint64_t batches = 0;
    uint64_t bytes = 0;
  } written_;

  std::mutex spare_mutex_;
  // The rest is guarded by spare_mutex_. spare_ is null until the file has its disk space.
  std::shared_ptr<base::File> spare_;
  uint64_t spare_zeros_ = 0;
  bool spare_has_failed_ = false;
  bool zeros_wanted_ = true;
};

}  // namespace store
