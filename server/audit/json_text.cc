// SPDX-License-Identifier: Apache-2.0

#include "server/audit/json_text.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/escaping.h"
#include "absl/strings/str_format.h"
#include "base/utf8.h"

namespace server {
namespace {

// Control characters, separators of lines, and marks that change the direction of text.
bool IsInvisible(uint32_t code_point) {
  return base::IsControl(code_point) || code_point == 0x61c || code_point == 0x200e ||
         code_point == 0x200f;
}

void AppendCharacter(std::string_view bytes, base::Character character, std::string* json) {
  if (character.length == 0) {
    json->append("\xef\xbf\xbd");
  } else if (IsInvisible(character.code_point)) {
    absl::StrAppendFormat(json, "\\u%04x", character.code_point);
  } else {
    if (bytes.front() == '"' || bytes.front() == '\\') json->push_back('\\');
    json->append(bytes.substr(0, character.length));
  }
}

// Returns false if a byte that it has written is not UTF-8.
bool AppendText(std::string_view bytes, size_t bytes_max, size_t escaped_max, std::string* json) {
  json->push_back('"');
  const size_t begin = json->size();
  bool is_utf8 = true;
  size_t at = 0;
  while (at < bytes.size()) {
    const base::Character character = base::FirstCharacter(bytes.substr(at));
    const size_t next = at + std::max<size_t>(character.length, 1);
    const size_t before = json->size();
    AppendCharacter(bytes.substr(at), character, json);
    if (next > bytes_max || json->size() - begin > escaped_max) {
      json->resize(before);
      json->append("...");
      break;
    }
    is_utf8 = is_utf8 && character.length != 0;
    at = next;
  }
  json->push_back('"');
  return is_utf8;
}

}  // namespace

void AppendJsonText(std::string_view bytes, size_t escaped_max, std::string* json) {
  AppendText(bytes, bytes.size(), escaped_max, json);
}

void AppendJsonField(std::string_view name, std::string_view bytes, size_t bytes_max,
                     std::string* json) {
  json->append("\"").append(name).append("\":");
  if (AppendText(bytes, bytes_max, SIZE_MAX, json)) return;
  json->append(",\"").append(name).append("_hex\":\"");
  json->append(absl::BytesToHexString({bytes.data(), std::min(bytes.size(), bytes_max)}));
  json->push_back('"');
}

}  // namespace server
