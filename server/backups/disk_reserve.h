// SPDX-License-Identifier: Apache-2.0
//
// disk_reserve.h: keeps backups from filling a disk.
//
// Threads: any. It may hang with the disk.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace server {

// Errors: ResourceExhausted if `bytes` more in `directory` would use the reserve of its disk.
absl::Status CheckReserve(const std::string& directory, uint64_t bytes, uint64_t min_free_bytes);

}  // namespace server
