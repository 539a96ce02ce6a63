// SPDX-License-Identifier: Apache-2.0
//
// check_memory.h: the share of --memory-bytes for checks of values. A large check waits for room.
//
// Threads: any, but no event loop. A thread holds one room at a time.

#pragma once

#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <string_view>

#include "absl/cleanup/cleanup.h"

namespace server::policy {

// A high estimate of what the check of this text needs.
size_t TreeBytesOf(std::string_view text);

class CheckMemory {
 public:
  explicit CheckMemory(size_t memory_bytes) : bytes_max_(memory_bytes / 4) {}

  size_t schema_bytes_max() const { return bytes_max_ / 2; }

  // Waits for room, and holds it until the result is destroyed.
  [[nodiscard]] auto RoomFor(size_t bytes) {
    return absl::Cleanup([this, taken = Take(bytes)] { Return(taken); });
  }

 private:
  size_t Take(size_t bytes);
  void Return(size_t bytes);

  const size_t bytes_max_;
  std::mutex mutex_;
  std::condition_variable freed_;
  size_t bytes_ = 0;  // guarded by mutex_
};

}  // namespace server::policy
