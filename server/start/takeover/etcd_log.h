// SPDX-License-Identifier: Apache-2.0
//
// etcd_log.h: reads the Raft log of a stopped etcd member, the files SEQUENCE-INDEX.wal.
//
// A write that a crash has torn ends the log. All other damage is an error. One file is in memory
// at a time.
//
// Threads: one at a time.
// Errors:  DataLoss, with the file and the offset; those of the disk.

#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/etcd_log.pb.h"

namespace server {

// Of two logs, the one whose end is greater is newer.
struct EtcdPosition {
  uint64_t term = 0;
  uint64_t index = 0;
  friend auto operator<=>(const EtcdPosition&, const EtcdPosition&) = default;
};

class EtcdLog {
 public:
  // Checks all records. Errors: also NotFound if the directory has no log.
  static absl::StatusOr<EtcdLog> Open(const std::string& directory);

  uint64_t cluster_id() const { return owner_.cluster_id(); }
  uint64_t member_id() const { return owner_.member_id(); }
  const datum::etcd_log::HardState& hard_state() const { return hard_state_; }
  // The position of the last entry, or of the newest snapshot if no entry follows it.
  EtcdPosition last() const { return last_; }
  // The snapshots at committed entries, the newest first. The last may be at index 0.
  const std::vector<EtcdPosition>& snapshots() const { return snapshots_; }

  // True if etcd 3.4, or its etcdctl, has recorded the last snapshot.
  bool has_snapshot_of_3_4() const { return has_snapshot_of_3_4_; }

  // Visits the entries after `index`, without those that a later leader has replaced.
  // Errors: also DataLoss if one is missing; the first error of `visit`.
  absl::Status ForEachAfter(
      uint64_t index, absl::FunctionRef<absl::Status(const datum::etcd_log::Entry&)> visit) const;

 private:
  // Where a record is: the number of its file in files_, and its offset.
  using Location = std::pair<size_t, size_t>;
  struct File {
    std::string path;
    // No earlier file has an entry from this index on that still counts.
    uint64_t first_index = 0;
  };
  // The entry at `location` has replaced all earlier ones from `index` on.
  struct Replacement {
    Location location;
    uint64_t index = 0;
  };

  absl::Status ListFiles(const std::string& directory);
  absl::Status ForEachRecord(
      size_t first_file,
      absl::FunctionRef<absl::Status(Location, const datum::etcd_log::Record&)> visit) const;
  // False if the record is invalid.
  bool Take(Location location, const datum::etcd_log::Record& record);
  absl::Status Damaged(Location location, const std::string& why) const;

  std::vector<File> files_;
  datum::etcd_log::Owner owner_;
  datum::etcd_log::HardState hard_state_;
  EtcdPosition last_;
  std::vector<EtcdPosition> snapshots_;
  bool has_snapshot_of_3_4_ = false;
  std::vector<Replacement> replacements_;
};

// Reads a whole file. Errors: DataLoss if it is larger than 1 GiB; those of the disk.
absl::StatusOr<std::string> ReadEtcdFile(const std::string& path);

}  // namespace server
