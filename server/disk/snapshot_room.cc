// SPDX-License-Identifier: Apache-2.0

#include "server/disk/snapshot_room.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/space_watch.h"

namespace server {
namespace {

// The tables that no snapshot has a link to, with their sizes.
std::map<std::string, uint64_t> UnsharedTables(const std::string& state) {
  std::map<std::string, uint64_t> tables;
  for (const std::string& name : NamesIn(state)) {
    const std::string path = absl::StrCat(state, "/", name);
    std::error_code gone;
    if (!name.ends_with(".sst") || std::filesystem::hard_link_count(path, gone) != 1) continue;
    const uint64_t bytes = std::filesystem::file_size(path, gone);
    if (!gone) tables[path] = bytes;
  }
  return tables;
}

}  // namespace

absl::Status MakeRoomForSnapshot(Storage* storage, uint64_t bytes, raft::Index first_in_log) {
  const absl::StatusOr<DiskSpace> space = ReadDiskSpace(storage->directory->path());
  if (!space.ok()) return absl::OkStatus();
  // For the next segment of the log.
  bytes += std::min(store::RaftLogOptions().segment_bytes, space->all_bytes / 50);
  if (space->free_bytes >= bytes) return absl::OkStatus();

  const std::string state = storage->state_path();
  uint64_t freed = 0;
  for (const auto& [path, size] : UnsharedTables(state)) freed += size;
  if (space->free_bytes + freed < bytes) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "the snapshot needs ", base::MebiBytes(bytes), " MiB, but the disk of ",
        storage->directory->path(), " has room for ", base::MebiBytes(space->free_bytes + freed)));
  }
  if (first_in_log == raft::Index{})
    return absl::AbortedError("the disk has no room for two states");
  if (!storage->machine->lost() && storage->machine->applied().index + 1 >= first_in_log) {
    return absl::FailedPreconditionError("this member needs no snapshot any more");
  }
  storage->machine->Abandon(absl::ResourceExhaustedError(
      "it is outdated, and the leader's snapshot needs its disk space"));
  // The engine keeps its files open, so their removal would free nothing.
  for (const auto& [path, size] : UnsharedTables(state)) {
    std::error_code gone;
    std::filesystem::resize_file(path, 0, gone);
  }
  return absl::OkStatus();
}

}  // namespace server
