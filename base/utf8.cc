// SPDX-License-Identifier: Apache-2.0

#include "base/utf8.h"

#include <utf8proc.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "absl/strings/str_format.h"

namespace base {
namespace {

template <typename Measure>
size_t SumOverCharacters(std::string_view text, Measure measure) {
  size_t sum = 0;
  while (!text.empty()) {
    const Character character = FirstCharacter(text);
    sum += measure(character);
    text.remove_prefix(std::max<size_t>(character.length, 1));
  }
  return sum;
}

}  // namespace

Character FirstCharacter(std::string_view text) {
  // The audit log checks keys on the event loop, and most of their characters need no library call.
  if (!text.empty() && static_cast<uint8_t>(text[0]) < 0x80)
    return {static_cast<uint8_t>(text[0]), 1};
  utf8proc_int32_t code_point = 0;
  const utf8proc_ssize_t length =
      utf8proc_iterate(reinterpret_cast<const utf8proc_uint8_t*>(text.data()),
                       static_cast<utf8proc_ssize_t>(text.size()), &code_point);
  if (length <= 0) return {};
  return {static_cast<uint32_t>(code_point), static_cast<size_t>(length)};
}

bool AppendUtf8(uint32_t code_point, std::string* text) {
  const auto number = static_cast<utf8proc_int32_t>(code_point);
  if (!utf8proc_codepoint_valid(number)) return false;
  std::array<utf8proc_uint8_t, 4> bytes;
  text->append(bytes.begin(), bytes.begin() + utf8proc_encode_char(number, bytes.data()));
  return true;
}

bool IsUtf8(std::string_view text) {
  // Most texts are ASCII, which can be checked eight bytes at a time.
  for (uint64_t word = 0; text.size() >= sizeof(word); text.remove_prefix(sizeof(word))) {
    std::memcpy(&word, text.data(), sizeof(word));
    if ((word & 0x8080'8080'8080'8080) != 0) break;
  }
  return SumOverCharacters(text, [](Character one) { return one.length; }) == text.size();
}

std::string AsUtf8(std::string_view text, size_t bytes_max) {
  if (text.size() <= bytes_max && IsUtf8(text)) return std::string(text);
  std::string valid;
  while (!text.empty()) {
    const size_t length = FirstCharacter(text).length;
    const std::string_view character = length == 0 ? "\xef\xbf\xbd" : text.substr(0, length);
    if (valid.size() + character.size() > bytes_max) break;
    valid += character;
    text.remove_prefix(std::max<size_t>(length, 1));
  }
  return valid;
}

bool IsControl(uint32_t code_point) {
  const auto within = [&](uint32_t first, uint32_t last) {
    return code_point >= first && code_point <= last;
  };
  return code_point < 0x20 || within(0x7f, 0x9f) || within(0x2028, 0x202e) ||
         within(0x2066, 0x2069);
}

std::string Printable(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const auto [code_point, length] = FirstCharacter(text);
    if (length > 0 && !IsControl(code_point)) {
      shown += text.substr(0, length);
    } else if (length > 1) {
      absl::StrAppendFormat(&shown, "\\u%04x", code_point);
    } else if (text[0] == '\n' || text[0] == '\r' || text[0] == '\t') {
      shown += text[0] == '\n' ? "\\n" : text[0] == '\r' ? "\\r" : "\\t";
    } else {
      absl::StrAppendFormat(&shown, "\\x%02x", static_cast<uint8_t>(text[0]));
    }
    text.remove_prefix(std::max<size_t>(length, 1));
  }
  return shown;
}

size_t CountCharacters(std::string_view text) {
  return SumOverCharacters(text, [](Character) { return 1; });
}

size_t TerminalColumns(std::string_view text) {
  return SumOverCharacters(text, [](Character one) {
    return one.length == 0 ? 1 : utf8proc_charwidth(static_cast<utf8proc_int32_t>(one.code_point));
  });
}

}  // namespace base
