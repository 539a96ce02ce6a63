// SPDX-License-Identifier: Apache-2.0
//
// repetitions.h: chooses how many seeds a model test runs.

#pragma once

#include <cstdint>
#include <cstdlib>
#include <string_view>

namespace tests {

// Returns `in_long_run` if DATUM_LONG is 1, as in `tools/dev release-check long`. The usual number
// must reach each check.
inline uint64_t Repetitions(uint64_t usual, uint64_t in_long_run) {
  const char* const value = std::getenv("DATUM_LONG");
  return value != nullptr && std::string_view(value) == "1" ? in_long_run : usual;
}

}  // namespace tests
