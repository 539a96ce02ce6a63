// SPDX-License-Identifier: Apache-2.0
//
// free_pages.h: each thread keeps the pages that it has freed for some seconds. So threads that
// take turns with one budget of memory would together use a multiple of it.
//
// Threads: any. In a build without jemalloc, nothing is released.

#pragma once

#include <cstdint>
#include <functional>

#include "base/worker.h"

namespace base {

// Gives those of this thread back to the system.
void ReleaseFreePages();

// Runs the job, and calls ReleaseFreePages if the job has allocated some megabytes.
void RunAndReleasePages(const std::function<void()>& job);

// Gives those of all threads back whenever the process comes near its memory limit.
class FreePageWatch {
 public:
  explicit FreePageWatch(uint64_t memory_bytes);

 private:
  Worker thread_;
};

}  // namespace base
