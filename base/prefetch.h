// SPDX-License-Identifier: Apache-2.0
//
// prefetch.h: asks the CPU to load memory that will be needed soon.

#pragma once

#include <cstddef>
#include <cstdint>

namespace base {

// Does not wait. The memory need not be valid.
inline void Prefetch(const void* begin, size_t bytes = 1) {
  constexpr size_t kLineBytes = 64;
  for (size_t at = 0; at < bytes; at += kLineBytes) {
    __builtin_prefetch(reinterpret_cast<const void*>(reinterpret_cast<uintptr_t>(begin) + at));
    // g++ may remove a loop that contains only __builtin_prefetch.
    asm volatile("");
  }
}

}  // namespace base
