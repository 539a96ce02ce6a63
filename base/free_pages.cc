// SPDX-License-Identifier: Apache-2.0

#include "base/free_pages.h"

#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <string>

// jemalloc defines this function. In a build with a sanitizer, it is null.
extern "C" [[gnu::weak]] int mallctl(const char*, void*, size_t*, void*, size_t);  // NOLINT

namespace base {
namespace {

constexpr uint64_t kLargeJobBytes = 4 << 20;
// Threads can fill about so much in one pause.
constexpr uint64_t kRoomBytesMin = 128 << 20;
constexpr Duration kWatchPause = std::chrono::milliseconds(100);
constexpr Duration kWatchRest = std::chrono::seconds(1);
// MALLCTL_ARENAS_ALL.
constexpr unsigned kAllArenas = 4096;

template <typename Number>
bool Read(const char* name, Number* number) {
  size_t size = sizeof(Number);
  return mallctl != nullptr && mallctl(name, number, &size, nullptr, 0) == 0;
}

uint64_t AllocatedByThread() {
  uint64_t bytes = 0;
  return Read("thread.allocated", &bytes) ? bytes : 0;
}

void Tell(unsigned arena, const char* verb) {
  mallctl(("arena." + std::to_string(arena) + "." + verb).c_str(), nullptr, nullptr, nullptr, 0);
}

// The kernel can drop the pages of files by itself. 0 without /proc.
uint64_t AnonymousBytes() {
  uint64_t all = 0;
  uint64_t resident = 0;
  uint64_t of_files = 0;
  std::ifstream("/proc/self/statm") >> all >> resident >> of_files;
  return (resident - of_files) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

}  // namespace

void ReleaseFreePages() {
  if (unsigned arena = 0; Read("thread.arena", &arena)) Tell(arena, "purge");
}

void RunAndReleasePages(const std::function<void()>& job) {
  const uint64_t before = AllocatedByThread();
  job();
  if (AllocatedByThread() - before > kLargeJobBytes) ReleaseFreePages();
}

FreePageWatch::FreePageWatch(uint64_t memory_bytes) {
  if (mallctl == nullptr) return;
  const auto step = [this, memory_bytes] {
    const uint64_t room_bytes = std::max(kRoomBytesMin, memory_bytes / 4);
    const uint64_t bytes = AnonymousBytes();
    // jemalloc returns old pages only during allocations, so an idle member would keep them.
    Tell(kAllArenas, bytes + room_bytes > memory_bytes ? "purge" : "decay");
    // A burst can fill about that much during a rest.
    if (bytes + 2 * room_bytes > memory_bytes) thread_.KeepAwake();
    return kWatchPause;
  };
  thread_.Repeat("free pages", step, kWatchRest);
}

}  // namespace base
