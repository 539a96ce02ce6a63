// SPDX-License-Identifier: Apache-2.0

#include "server/disk/space_watch.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/disk/data_dir.h"

namespace server {
namespace {

// The hard limit is the soft limit divided by this.
constexpr uint64_t kHardPart = 4;
// There is enough room again at 5/4 of the soft limit. Otherwise the verdict would keep changing.
constexpr uint64_t kBackQuarters = 5;


}  // namespace

bool IsShortOfSpace(const std::string& directory, uint64_t min_free_bytes) {
  const absl::StatusOr<DiskSpace> space = ReadDiskSpace(directory);
  return space.ok() && space->free_bytes < 2 * SoftLimitOf(*space, min_free_bytes);
}

absl::StatusOr<DiskSpace> ReadDiskSpace(const std::string& directory) {
  struct statvfs found = {};
  if (statvfs(directory.c_str(), &found) != 0) {
    return absl::InternalError(absl::StrCat("statvfs ", directory, ": ", strerror(errno)));
  }
  return DiskSpace{found.f_bavail * found.f_frsize, found.f_blocks * found.f_frsize};
}

SpaceWatch::SpaceWatch(SpaceWatchOptions options, ReadSpace read_space)
    : options_(std::move(options)),
      read_space_(std::move(read_space)),
      reserve_path_(options_.directory + "/reserve"),
      has_reserve_(Exists(reserve_path_)) {
  // Releases up to 0.4 gave the reserve this name during an alarm.
  unlink((reserve_path_ + ".low").c_str());
}

absl::Status SpaceWatch::Check() {
  using raft::DiskRoom;
  ASSIGN_OR_RETURN(const DiskSpace space, read_space_());
  const uint64_t soft = SoftLimitOf(space, options_.min_free_bytes);
  const uint64_t reserve_bytes = std::min(options_.reserve_bytes, space.all_bytes / 50);
  const uint64_t to_take = has_reserve_ ? 0 : reserve_bytes;
  const uint64_t free = space.free_bytes - std::min(space.free_bytes, to_take);
  const uint64_t enough = soft * kBackQuarters / 4;
  const DiskRoom before = room_;
  if (free < soft)
    room_ = std::max(room_, free < soft / kHardPart ? DiskRoom::kFull : DiskRoom::kLow);
  if (free >= enough) room_ = DiskRoom::kEnough;
  if (room_ == DiskRoom::kFull && std::exchange(has_reserve_, false)) unlink(reserve_path_.c_str());
  if (room_ != DiskRoom::kFull && !has_reserve_) has_reserve_ = TakeReserve(reserve_bytes);
  if (room_ == before) return absl::OkStatus();
  const std::string facts = absl::StrCat(" data_dir=", options_.directory,
                                         " free_mib=", base::MebiBytes(space.free_bytes));
  LOG_IF(INFO, room_ == DiskRoom::kEnough) << "disk has space" << facts;
  LOG_IF(WARNING, room_ != DiskRoom::kEnough)
      << (room_ == DiskRoom::kFull ? "disk full" : "disk nearly full") << facts
      << " wanted_mib=" << base::MebiBytes(enough + (has_reserve_ ? 0 : reserve_bytes))
      << " help=\"free space on this disk, or enlarge it\"";
  return absl::OkStatus();
}

bool SpaceWatch::TakeReserve(uint64_t bytes) const {
  const int fd = open(reserve_path_.c_str(), O_CREAT | O_RDWR | O_CLOEXEC, 0600);
  if (fd < 0) return false;
  const bool taken = bytes == 0 || posix_fallocate(fd, 0, static_cast<off_t>(bytes)) == 0;
  close(fd);
  if (!taken) unlink(reserve_path_.c_str());
  return taken;
}

}  // namespace server
