// SPDX-License-Identifier: Apache-2.0

#include "base/values/encoding.h"

#include <cstdint>

#include "base/utf8.h"

namespace values {

bool AppendUtf16(std::u16string_view units, std::string* text) {
  bool is_valid = true;
  for (size_t i = 0; i < units.size(); ++i) {
    uint32_t code_point = units[i];
    if ((code_point & 0xfc00) == 0xd800 && i + 1 < units.size() &&
        (units[i + 1] & 0xfc00) == 0xdc00) {
      code_point = 0x10000 + ((code_point & 0x3ff) << 10) + (units[++i] & 0x3ff);
    }
    if (base::AppendUtf8(code_point, text)) continue;
    base::AppendUtf8(0xfffd, text);
    is_valid = false;
  }
  return is_valid;
}

std::optional<std::string> DecodeText(std::string_view bytes, Language language) {
  std::string text;
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) {
    const size_t high = bytes[0] == '\xff' ? 1 : 0;
    std::u16string units;
    for (size_t i = 2; i + 1 < bytes.size(); i += 2) {
      units += static_cast<char16_t>(static_cast<uint8_t>(bytes[i + high]) << 8 |
                                     static_cast<uint8_t>(bytes[i + 1 - high]));
    }
    if (bytes.size() % 2 != 0 || !AppendUtf16(units, &text)) return std::nullopt;
    return text;
  }
  // A second mark, of UTF-16, would make libyaml decode the text behind our back.
  if (bytes.starts_with("\xef\xbb\xbf") && bytes.find_first_of("\xfe\xff") != 3)
    bytes.remove_prefix(3);
  if (language != Language::kProperties || base::IsUtf8(bytes)) return std::string(bytes);
  for (const char byte : bytes) base::AppendUtf8(static_cast<uint8_t>(byte), &text);
  return text;
}

}  // namespace values
