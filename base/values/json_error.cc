// SPDX-License-Identifier: Apache-2.0

#include "base/values/json_error.h"

#include <string>

namespace values {

Mistake MistakeOfJsonError(std::string_view text, size_t bytes_read, std::string_view message) {
  std::string_view cause = message.substr(0, message.find("; last read"));
  const size_t dash = cause.find(" - ");
  cause.remove_prefix(dash != std::string_view::npos ? dash + 3 : cause.find("] ") + 2);
  return {.line = LineAt(text, bytes_read == 0 ? 0 : bytes_read - 1),
          .reason = "not valid JSON: " + std::string(cause)};
}

std::optional<Mistake> FindZeroByteInJson(std::string_view text) {
  const size_t zero = text.find('\0');
  if (zero == std::string_view::npos) return std::nullopt;
  return Mistake{.line = LineAt(text, zero), .reason = "not valid JSON: it has a zero byte"};
}

}  // namespace values
