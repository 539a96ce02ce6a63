// SPDX-License-Identifier: Apache-2.0
//
// page_check.h: checks that all buckets of a backup can be read, with bounded memory.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace server {

// Reads the first `database_bytes` of the file. Errors: DataLoss, also if the disk fails meanwhile.
absl::Status CheckPages(const std::string& path, uint64_t database_bytes);

}  // namespace server
