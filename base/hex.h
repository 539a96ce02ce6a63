// SPDX-License-Identifier: Apache-2.0
//
// hex.h: decodes hexadecimal digits.
//
// Threads: any. Errors: none; other characters count as 0.

#pragma once

#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/string_view.h"

namespace base {

inline std::string BytesOfHex(absl::string_view digits) {
  // Abseil 20240722 deprecates this function, and 20220623 lacks its replacement.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
  return absl::HexStringToBytes(digits);
#pragma GCC diagnostic pop
}

}  // namespace base
