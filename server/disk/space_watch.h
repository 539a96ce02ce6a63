// SPDX-License-Identifier: Apache-2.0
//
// space_watch.h: reacts before the disk is full.
//
// Below the soft limit of free space, the disk is low. Below the hard limit it is full, and this
// class deletes a reserve file. The log then has space for votes, and for the requests that free
// more: deletes, compactions, and clearing the alarm. raft/core/disk_room.cc has the consequences.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "raft/core/message.h"

namespace server {

struct SpaceWatchOptions {
  // The data directory.
  std::string directory;
  // The soft limit, but at most a twentieth of the file system.
  uint64_t min_free_bytes = 256 << 20;
  // The size of the reserve, but at most a fiftieth of the file system.
  uint64_t reserve_bytes = 64 << 20;
};

// The space on the file system that has the data directory.
struct DiskSpace {
  uint64_t free_bytes = 0;
  uint64_t all_bytes = 0;
};

// With less free space than this, the disk is low.
inline uint64_t SoftLimitOf(const DiskSpace& space, uint64_t min_free_bytes) {
  return std::min(min_free_bytes, space.all_bytes / 20);
}

absl::StatusOr<DiskSpace> ReadDiskSpace(const std::string& directory);

// True with less than twice the free space of the soft limit.
bool IsShortOfSpace(const std::string& directory, uint64_t min_free_bytes);

class SpaceWatch {
 public:
  using ReadSpace = std::function<absl::StatusOr<DiskSpace>()>;

  SpaceWatch(SpaceWatchOptions options, ReadSpace read_space);

  // Checks the free space, and deletes or allocates the reserve. Errors: those of ReadSpace.
  absl::Status Check();

  // As of the last Check.
  raft::DiskRoom room() const { return room_; }
  bool has_reserve() const { return has_reserve_; }

 private:
  bool TakeReserve(uint64_t bytes) const;

  const SpaceWatchOptions options_;
  const ReadSpace read_space_;
  const std::string reserve_path_;
  bool has_reserve_;
  raft::DiskRoom room_ = raft::DiskRoom::kEnough;
};

}  // namespace server
