// SPDX-License-Identifier: Apache-2.0

#include "server/backups/disk_reserve.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"

namespace server {

// Nothing shows reliably whether a member uses the same disk. So each disk keeps a reserve, which
// is at least twice the free space below which a member refuses writes (disk/space_watch.h).
absl::Status CheckReserve(const std::string& directory, uint64_t bytes, uint64_t min_free_bytes) {
  // Room for a member on the same disk to write its log and to compact.
  constexpr uint64_t kReserveBytes = 1 << 30;
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory, error);
  if (error) return absl::ErrnoToStatus(error.value(), "free space of " + directory);
  // Some network file systems state no size.
  if (space.capacity == 0) return absl::OkStatus();
  const uint64_t reserve =
      std::min<uint64_t>(space.capacity / 10, std::max(kReserveBytes, 2 * min_free_bytes));
  if (space.available >= bytes + reserve) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("the disk of ", directory, " is too full: ", base::MebiBytes(space.available),
                   " MiB are free, the backup needs up to ", base::MebiBytes(bytes) + 1,
                   " MiB, and ", base::MebiBytes(reserve), " MiB must stay free"));
}

}  // namespace server
