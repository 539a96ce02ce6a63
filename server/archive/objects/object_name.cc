// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/object_name.h"

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"

namespace server::archive {

bool IsObjectName(std::string_view name) {
  constexpr size_t kNameBytesMax = 255;
  char last = '/';
  for (const char letter : name) {
    const bool fits = absl::ascii_islower(letter) || absl::ascii_isdigit(letter) || letter == '-' ||
                      (last != '/' && (letter == '.' || letter == '/'));
    if (!fits) return false;
    last = letter;
  }
  return last != '/' && name.size() <= kNameBytesMax;
}

std::optional<std::string> NameBelow(std::string_view prefix, std::string_view key) {
  if (!key.starts_with(prefix) || !IsObjectName(key.substr(prefix.size()))) return std::nullopt;
  return std::string(key.substr(prefix.size()));
}

absl::Status CheckObjectName(const std::string& name) {
  if (IsObjectName(name)) return absl::OkStatus();
  return absl::InvalidArgumentError("not the name of an object: " + absl::CEscape(name));
}

absl::Status CheckFolderName(const std::string& folder) {
  if (folder.empty()) return absl::OkStatus();
  if (folder.ends_with('/')) return CheckObjectName(folder.substr(0, folder.size() - 1));
  return absl::InvalidArgumentError("not the name of a folder: " + absl::CEscape(folder));
}

}  // namespace server::archive
