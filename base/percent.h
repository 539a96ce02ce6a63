// SPDX-License-Identifier: Apache-2.0
//
// percent.h: the percent-encoding of URLs.
//
// Threads: any.

#pragma once

#include <charconv>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"

namespace base {

// Letters, digits and the characters of `kept` stay as they are.
inline std::string PercentEncoded(std::string_view text, std::string_view kept = "-._~") {
  std::string encoded;
  for (const char byte : text) {
    const bool is_kept = absl::ascii_isalnum(byte) || kept.find(byte) != kept.npos;
    encoded += is_kept ? std::string(1, byte) : absl::StrFormat("%%%02X", byte & 0xff);
  }
  return encoded;
}

// A % without two hexadecimal digits stays.
inline std::string PercentDecoded(std::string_view text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    const char* const at = text.data() + i;
    uint8_t byte = 0;
    const bool is_escape = *at == '%' && i + 2 < text.size() &&
                           std::from_chars(at + 1, at + 3, byte, 16).ptr == at + 3;
    decoded += is_escape ? static_cast<char>(byte) : *at;
    if (is_escape) i += 2;
  }
  return decoded;
}

}  // namespace base
