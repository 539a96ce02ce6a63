// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/check_memory.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "base/free_pages.h"
#include "base/values/bounds.h"

namespace server::policy {

size_t TreeBytesOf(std::string_view text) {
  constexpr size_t kNodeBytes = 300;
  size_t nodes = 0;
  char last = ' ';
  for (const char c : text) {
    // Each node of the parsed tree follows one of these characters.
    if (c == '\n' || c == '\r' || c == ',' || c == '[' || c == '{' || c == '.' ||
        (c == ' ' && last == '-'))
      ++nodes;
    // A YAML alias can repeat all nodes before it.
    if (last == '*' && (absl::ascii_isalnum(c) || c == '_'))
      nodes = std::min(2 * nodes, values::kTreeNodesMax);
    last = c;
  }
  return 4 * text.size() + kNodeBytes * std::min(nodes, values::kTreeNodesMax);
}

size_t CheckMemory::Take(size_t bytes) {
  // Small checks are not counted, because the number of threads bounds them. A large check claims
  // at most three quarters, so that usual checks still fit.
  if (bytes <= bytes_max_ / 32) return 0;
  bytes = std::min(bytes, bytes_max_ / 4 * 3);
  std::unique_lock lock(mutex_);
  freed_.wait(lock, [&] { return bytes_ + bytes <= bytes_max_; });
  bytes_ += bytes;
  return bytes;
}

void CheckMemory::Return(size_t bytes) {
  if (bytes == 0) return;
  base::ReleaseFreePages();
  const std::lock_guard lock(mutex_);
  bytes_ -= bytes;
  freed_.notify_all();
}

}  // namespace server::policy
