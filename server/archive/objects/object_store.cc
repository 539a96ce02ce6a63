// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/object_store.h"

#include <algorithm>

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

absl::Status DeleteInBatches(std::span<const std::string> names, size_t batch_size,
                             absl::FunctionRef<absl::Status(std::span<const std::string>)> remove) {
  absl::Status first;
  for (size_t at = 0; at < names.size(); at += batch_size) {
    const absl::Status status = remove(names.subspan(at, std::min(batch_size, names.size() - at)));
    first.Update(status);
    if (absl::IsUnavailable(status) || absl::IsCancelled(status)) break;
  }
  return first;
}

}  // namespace server::archive
