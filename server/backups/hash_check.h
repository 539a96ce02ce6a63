// SPDX-License-Identifier: Apache-2.0
//
// hash_check.h: checks the SHA-256 at the end of a backup.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace server {

// True if the first `database_bytes` of the file are followed by their SHA-256. The file may be
// read-only. Errors: those of the disk.
absl::StatusOr<bool> HashIsRight(const std::string& path, uint64_t database_bytes);

}  // namespace server
