// SPDX-License-Identifier: Apache-2.0
//
// free_pages.h: returns freed memory to the system. jemalloc keeps each thread's freed pages for
// some seconds, so threads that share one budget of memory would together use a multiple of it.
//
// Threads: any. In a build without jemalloc, nothing is released.

#pragma once

#include <cstdint>
#include <functional>

#include "base/worker.h"

namespace base {

// Returns the free pages of this thread to the system.
void ReleaseFreePages();

// Runs the job, and calls ReleaseFreePages if the job has allocated some megabytes.
void RunAndReleasePages(const std::function<void()>& job);

// Returns the free pages of all threads after some seconds, and at once near the memory limit.
class FreePageWatch {
 public:
  explicit FreePageWatch(uint64_t memory_bytes);

 private:
  Worker thread_;
};

}  // namespace base
