// SPDX-License-Identifier: Apache-2.0
//
// mistake.h: what is wrong with a value, and where.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace values {

// The texts are short UTF-8. They may name properties, but quote no values, which may be secrets.
struct Mistake {
  // From 1. It is 0 if unknown.
  size_t line = 0;
  // A JSON pointer, or empty.
  std::string path;
  std::string reason;
};

size_t LineAt(std::string_view text, size_t offset);

// One line of UTF-8 for a message. It ends with "..." if it was cut.
std::string Abridged(std::string_view text, size_t bytes_max = 80);

// "/name", abridged and escaped for a JSON pointer.
std::string PointerStep(std::string_view name);

}  // namespace values
