// SPDX-License-Identifier: Apache-2.0

#include "rpc/server/shedding.h"

#include <algorithm>

#include "glog/logging.h"

namespace rpc {

void Shed(std::vector<MemoryHolder> holders, size_t bytes_max, size_t excess_bytes) {
  constexpr size_t kHarmlessBytes = 8 << 10;
  // Requests of clients that have left do not count here. Closing others would not free them.
  size_t bytes = 0;
  for (const MemoryHolder& holder : holders) {
    bytes += holder.connection_bytes + holder.claimed_bytes;
  }
  bytes_max = std::max(bytes_max, bytes - std::min(bytes, excess_bytes));
  std::sort(holders.begin(), holders.end(), [](const MemoryHolder& a, const MemoryHolder& b) {
    return a.claimed_bytes > b.claimed_bytes;
  });
  for (const MemoryHolder& holder : holders) {
    if (bytes <= bytes_max || holder.claimed_bytes <= kHarmlessBytes) return;
    LOG_EVERY_T(WARNING, 1) << "client disconnected peer=" << holder.peer
                            << " cause=\"it holds the most of --rpc-memory-bytes\" bytes="
                            << holder.claimed_bytes;
    bytes -= holder.connection_bytes + holder.claimed_bytes;
    holder.close();
  }
}

}  // namespace rpc
