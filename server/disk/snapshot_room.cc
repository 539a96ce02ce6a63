// SPDX-License-Identifier: Apache-2.0

#include "server/disk/snapshot_room.h"

#include <filesystem>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"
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

absl::Status MakeRoomForSnapshot(Storage* storage, uint64_t bytes, uint64_t min_free_bytes,
                                 bool may_drop) {
  const absl::StatusOr<DiskSpace> space = ReadDiskSpace(storage->directory->path());
  if (!space.ok()) return absl::OkStatus();
  // The NOSPACE alarm would stop the puts of the whole cluster.
  if (space->free_bytes >= bytes + AlarmBytesOf(*space, min_free_bytes)) return absl::OkStatus();

  const std::string state = storage->state_path();
  uint64_t freed = 0;
  for (const auto& [path, size] : UnsharedTables(state)) freed += may_drop ? size : 0;
  if (space->free_bytes + freed < bytes) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "the snapshot needs ", base::MebiBytes(bytes), " MiB, but the disk of ",
        storage->directory->path(), " has room for ", base::MebiBytes(space->free_bytes + freed)));
  }
  if (freed == 0) return absl::OkStatus();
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
