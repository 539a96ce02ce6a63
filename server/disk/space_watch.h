// SPDX-License-Identifier: Apache-2.0
//
// space_watch.h: reacts before the disk is full.
//
// Below the soft limit of free space, this member raises the NOSPACE alarm, so that the cluster
// refuses puts, and transfers leadership. Below the hard limit it deletes a reserve file. The log
// then has space for the requests that free more: deletes, compactions, and clearing the alarm.
// When there is space again, the reserve is allocated again, and the alarm is cleared if this class
// raised it.
//
// After a restart, the name of the reserve file shows what has happened before. `reserve`: there
// was enough space. `reserve.low`: this class has raised the alarm. No file: the reserve was
// deleted.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"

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

// With less free space than this, the NOSPACE alarm is raised.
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

  // True if this member's NOSPACE alarm should be raised, as of the last Check.
  bool low() const { return low_; }
  // True if this class has raised the alarm, so that it may also clear it.
  bool alarm_is_ours() const { return alarm_is_ours_; }
  // Must be called when the alarm has been cleared.
  void AlarmCleared() { alarm_is_ours_ = false; }

 private:
  // The reserve file: `reserve`, `reserve.low` or none.
  enum class Reserve { kHeld, kHeldLow, kGivenUp };

  void BecomeLow(uint64_t free_bytes);
  void BecomeWell(uint64_t free_bytes);
  void GiveUpReserve(uint64_t free_bytes);
  bool TakeReserve(uint64_t bytes);
  std::string path(const char* name) const { return options_.directory + "/" + name; }

  const SpaceWatchOptions options_;
  const ReadSpace read_space_;
  Reserve reserve_;
  bool low_;
  bool alarm_is_ours_;
};

}  // namespace server
