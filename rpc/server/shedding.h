// SPDX-License-Identifier: Apache-2.0
//
// shedding.h: chooses the connections that a server closes when its memory is tight
// (rpc/client_memory.h).

#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

namespace rpc {

struct MemoryHolder {
  size_t connection_bytes = 0;
  size_t claimed_bytes = 0;
  std::string peer;
  std::function<void()> close;
};

// Closes the connections with the largest claims, until the others need at most `bytes_max`, or
// `excess_bytes` are freed: a loop may use more than its share while the other loops use less.
// Connections with only a few small calls are never closed.
void Shed(std::vector<MemoryHolder> holders, size_t bytes_max, size_t excess_bytes);

}  // namespace rpc
