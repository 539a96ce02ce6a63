// SPDX-License-Identifier: Apache-2.0
//
// deletion.h: how the stores go on after a deletion that fails.
//
// Threads: any.

#pragma once

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"

namespace server::archive {

// Passes `names` to `remove` in batches, and returns the first error. One locked object must not
// prevent the other deletions. But an outage ends the loop, because each batch would time out.
inline absl::Status DeleteInBatches(
    std::span<const std::string> names, size_t batch_size,
    absl::FunctionRef<absl::Status(std::span<const std::string>)> remove) {
  absl::Status first;
  for (size_t at = 0; at < names.size(); at += batch_size) {
    const absl::Status status = remove(names.subspan(at, std::min(batch_size, names.size() - at)));
    first.Update(status);
    if (absl::IsUnavailable(status) || absl::IsCancelled(status)) break;
  }
  return first;
}

}  // namespace server::archive
