// SPDX-License-Identifier: Apache-2.0
//
// raft_log_recovery.h: reads the segments of the log at a start. It distinguishes a write that a
// crash left unfinished from damage to acknowledged entries.
//
// Read changes nothing. Mend cuts the files at the place where Read ended.
//
// Only the last batch can be unfinished, and such a batch was never acknowledged. At least one of
// its sectors did not reach the disk: it contains only zeros, but the data that was written does
// not. Every other wrong byte and every missing segment is damage, because the entries after it may
// have been acknowledged (FAST'18 "Protocol-Aware Recovery").
//
// Threads: one.

#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/file.h"
#include "raft/core/configuration.h"
#include "raft/core/types.h"
#include "store/log/raft_log_format.h"
#include "store/log/raft_log_map.h"

namespace store {

inline constexpr char kSegmentSuffix[] = ".log";
inline constexpr char kDamagedPrefix[] = "damaged-";

// base::NewerDataError if a segment in `directory` has a later version. Changes nothing, and
// ignores files that cannot be read.
absl::Status CheckNoNewerSegment(base::FileSystem* files, const std::string& directory);

class RaftLogRecovery {
 public:
  // Entries after `keep_after` are kept in memory. The caller needs no others, so a segment that
  // has only such entries may be incomplete or missing. `must_exist`: a log was created here
  // before.
  RaftLogRecovery(base::FileSystem* files, std::string directory, raft::Index keep_after,
                  bool must_exist)
      : files_(files),
        directory_(std::move(directory)),
        keep_after_(keep_after),
        must_exist_(must_exist) {}

  // Errors: failures to list or open files; base::NewerDataError. Damage is not an error; see
  // damage().
  absl::Status Read();

  // The file, the offset and what is wrong there. Empty if nothing is damaged.
  const std::string& damage() const { return damage_; }
  uint64_t torn_bytes() const { return torn_end_ - std::min(torn_end_, TornBegin()); }

  // Cuts unfinished and damaged data; damaged data is kept in files `damaged-<n>`. Deletes the
  // segments before the last restart of the log. Durable when it returns OK.
  absl::Status Mend();

  // The contents of the log, up to where reading ended.
  RaftLogMap map;
  std::vector<raft::EntryRef> tail;
  std::vector<std::pair<raft::Index, raft::Configuration>> configurations;
  uint64_t next_batch = 1;
  uint64_t next_sequence = 1;

 private:
  absl::Status FindNames();
  absl::Status DropUnfinishedSegment();
  // Drops the segments before the last one whose header fits. Returns false if there are none.
  absl::StatusOr<bool> DropSegmentsBefore(
      absl::FunctionRef<bool(const raft_log_format::SegmentHeader&)> fits, size_t least);
  absl::Status ReadSegments();
  // False if reading must end here.
  absl::StatusOr<bool> ReadSegment(const std::string& name, bool is_last);
  bool ReadBatches(std::string_view bytes, bool is_last);
  bool ReadBatch(const raft_log_format::Batch& batch, uint64_t offset);
  void ReadEnd(std::string_view bytes);
  // Reads the whole file. Sectors that are unreadable are returned as zeros and listed in
  // unreadable_.
  absl::StatusOr<std::string> ReadWhole(const base::File& file);
  bool Damaged(const std::string& path, uint64_t offset, const std::string& what);
  uint64_t TornBegin() const { return map.segments().empty() ? 0 : map.segments().back()->end; }

  // Writes zeros from the end of the log to `to`.
  absl::Status ZeroTail(const RaftLogSegment& segment, uint64_t to) const;
  // Writes the segment's header and last batch again, so that the next sync makes them durable.
  absl::Status RewriteEnd(const RaftLogSegment& segment) const;
  absl::Status SyncOrRestore(const RaftLogSegment& segment, const std::string& tail) const;
  absl::Status KeepBytesAside(const RaftLogSegment& segment, const std::string& path);
  absl::StatusOr<std::vector<std::string>> NamesForDamaged(size_t count);

  base::FileSystem* const files_;
  const std::string directory_;
  const raft::Index keep_after_;
  const bool must_exist_;

  std::vector<std::string> names_;
  // The number of files in names_ that are part of the log.
  size_t names_read_ = 0;
  std::vector<std::string> obsolete_;
  bool base_is_firm_ = false;
  // In the current segment: the offsets of unreadable sectors.
  std::vector<uint64_t> unreadable_;
  // In the last segment: the offset after its last byte that is not zero.
  uint64_t torn_end_ = 0;
  // In the current segment: the offset of its last batch. 0 if it has none.
  uint64_t last_batch_at_ = 0;
  std::string damage_;
  // Not OK after an entry of an unknown kind.
  absl::Status newer_;
};

}  // namespace store
