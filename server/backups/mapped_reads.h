// SPDX-License-Identifier: Apache-2.0
//
// mapped_reads.h: lets the process survive a disk that fails below a mapped file.
//
// The kernel reports such a failure with SIGBUS, which would end the member.
//
// Threads: any.

#pragma once

#include "absl/functional/function_ref.h"

namespace server {

// Runs `read`, which sees zeros in place of the pages that the kernel cannot load. Returns false if
// there was such a page.
bool TryMappedReads(absl::FunctionRef<void()> read);

}  // namespace server
