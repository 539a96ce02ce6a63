// SPDX-License-Identifier: Apache-2.0

#include "base/values/mistake.h"

#include <algorithm>

#include "absl/strings/str_replace.h"
#include "base/utf8.h"

namespace values {

size_t LineAt(std::string_view text, size_t offset) {
  return 1 + static_cast<size_t>(std::ranges::count(text.substr(0, offset), '\n'));
}

std::string Abridged(std::string_view text, size_t bytes_max) {
  constexpr size_t kCharacterBytesMax = 4;
  std::string line = base::Printable(text.substr(0, bytes_max + kCharacterBytesMax));
  if (line.size() <= bytes_max) return line;
  return base::AsUtf8(line, bytes_max) + "...";
}

std::string PointerStep(std::string_view name) {
  return "/" + absl::StrReplaceAll(Abridged(name), {{"~", "~0"}, {"/", "~1"}});
}

}  // namespace values
