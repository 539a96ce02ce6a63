// SPDX-License-Identifier: Apache-2.0

#include "base/free_pages.h"

#include <cstddef>
#include <cstdint>
#include <string>

// jemalloc's. Builds with a sanitizer have none.
extern "C" [[gnu::weak]] int mallctl(const char*, void*, size_t*, void*, size_t);  // NOLINT

namespace base {
namespace {

constexpr uint64_t kLargeJobBytes = 4 << 20;

template <typename Number>
bool Read(const char* name, Number* number) {
  size_t size = sizeof(Number);
  return mallctl != nullptr && mallctl(name, number, &size, nullptr, 0) == 0;
}

uint64_t AllocatedByThread() {
  uint64_t bytes = 0;
  return Read("thread.allocated", &bytes) ? bytes : 0;
}

}  // namespace

void ReleaseFreePages() {
  if (unsigned arena = 0; Read("thread.arena", &arena))
    mallctl(("arena." + std::to_string(arena) + ".purge").c_str(), nullptr, nullptr, nullptr, 0);
}

void RunAndReleasePages(const std::function<void()>& job) {
  const uint64_t before = AllocatedByThread();
  job();
  if (AllocatedByThread() - before > kLargeJobBytes) ReleaseFreePages();
}

}  // namespace base
