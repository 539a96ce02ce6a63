// SPDX-License-Identifier: Apache-2.0
//
// check_memory.h: the share of --memory-bytes for checks. Large ones wait until they fit.
//
// Threads: any, but no event loop. A thread holds one room at a time.

#pragma once

#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <mutex>

#include "absl/cleanup/cleanup.h"

namespace server::policy {

class CheckMemory {
 public:
  explicit CheckMemory(size_t memory_bytes) : bytes_max_(memory_bytes / 4) {}

  size_t schema_bytes_max() const { return bytes_max_ / 2; }

  // Room for the tree of a text, until the result is destroyed.
  [[nodiscard]] auto RoomFor(size_t text_bytes) {
    // Two bytes can make a node, and a tree has a limited number of them.
    size_t bytes = std::min<size_t>(64 * text_bytes, 64 << 20);
    // The number of threads bounds the small ones.
    if (bytes <= bytes_max_ / 32) bytes = 0;
    std::unique_lock lock(mutex_);
    freed_.wait(lock, [&] { return bytes == 0 || bytes_ == 0 || bytes_ + bytes <= bytes_max_; });
    bytes_ += bytes;
    return absl::Cleanup([this, bytes] {
      const std::lock_guard again(mutex_);
      bytes_ -= bytes;
      if (bytes > 0) freed_.notify_all();
    });
  }

 private:
  const size_t bytes_max_;
  std::mutex mutex_;
  std::condition_variable freed_;
  size_t bytes_ = 0;  // guarded by mutex_
};

}  // namespace server::policy
