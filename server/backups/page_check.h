// SPDX-License-Identifier: Apache-2.0
//
// page_check.h: checks that all buckets of a backup can be read, with bounded memory.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"

namespace server {

// Reads the first `database_bytes` of the file. Errors: DataLoss, also if the disk fails meanwhile.
absl::Status CheckPages(const std::string& path, uint64_t database_bytes);

// The kernel reports a disk that fails below a mapped file with SIGBUS, which would end the member.
// This runs `read`, which sees zeros in place of the pages that the kernel cannot load. Returns
// false if there was such a page.
bool TryMappedReads(absl::FunctionRef<void()> read);

}  // namespace server
