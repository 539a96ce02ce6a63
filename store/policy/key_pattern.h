// SPDX-License-Identifier: Apache-2.0
//
// key_pattern.h: chooses keys by a pattern with *, ** and ?, as in .gitignore.
//
// Apply uses it, so its result is part of the format. fnmatch would depend on the locale and on the
// C library. The time is linear in the name.
//
// Threads: any.

#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <string_view>

#include "absl/status/status.h"

namespace store {

inline constexpr size_t kPatternBytesMax = 120;

class KeyPattern {
 public:
  // Errors: InvalidArgument for a pattern that would not do what its writer expects.
  static absl::Status Check(std::string_view pattern);

  // Bytes beyond kPatternBytesMax are ignored.
  explicit KeyPattern(std::string_view pattern);

  // True if the pattern fits `name`, or a folder above it.
  bool Matches(std::string_view name) const;

 private:
  // Bit i: the first i characters of the pattern, without its stars, have matched.
  using States = std::bitset<kPatternBytesMax + 2>;

  std::array<States, 256> entered_by_;
  // The states after a "*". They stay set until the next slash.
  States stays_;
  // The states after a "?". They stay set for the other bytes of a UTF-8 character.
  States stays_in_character_;
  // The states after a "**/". They are set again after each later slash.
  States returns_;
  size_t last_ = 0;
};

}  // namespace store
