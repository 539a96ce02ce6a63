// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/syntax.h"

#include <algorithm>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/ctl/yaml_syntax.h"
#include "nlohmann/json.hpp"

namespace client {
namespace {

absl::Status Problem(const std::string& path, size_t line, absl::string_view cause) {
  return absl::InvalidArgumentError(absl::StrCat(path, ":", line, ": ", cause));
}

size_t LineAt(std::string_view content, size_t offset) {
  return 1 + static_cast<size_t>(std::ranges::count(content.substr(0, offset), '\n'));
}

// Builds nothing, and keeps the first error.
struct JsonCheck : nlohmann::detail::json_sax_acceptor<nlohmann::json> {
  bool parse_error(size_t read, const std::string& /*token*/,
                   const nlohmann::json::exception& error) {
    offset = read == 0 ? 0 : read - 1;
    cause = error.what();
    cause = cause.substr(0, cause.find("; last read"));
    const size_t dash = cause.find(" - ");
    cause.erase(0, dash != std::string::npos ? dash + 3 : cause.find("] ") + 2);
    return false;
  }

  size_t offset = 0;
  std::string cause;
};

absl::Status CheckJson(const std::string& path, std::string_view content) {
  JsonCheck check;
  if (!nlohmann::json::sax_parse(content, &check)) {
    return Problem(path, LineAt(content, check.offset), "not valid JSON: " + check.cause);
  }
  // The library takes it for the end of the text.
  const size_t zero = content.find('\0');
  if (zero == std::string_view::npos) return absl::OkStatus();
  return Problem(path, LineAt(content, zero), "not valid JSON: it has a zero byte");
}

absl::Status CheckYaml(const std::string& path, std::string_view content) {
  const std::optional<YamlMistake> mistake = FindYamlMistake(content);
  if (!mistake.has_value()) return absl::OkStatus();
  return Problem(path, mistake->line, "not valid YAML: " + mistake->cause);
}

}  // namespace

absl::Status CheckSyntax(const std::string& path, std::string_view content) {
  if (content.empty()) return absl::OkStatus();
  if (absl::EndsWithIgnoreCase(path, ".json")) return CheckJson(path, content);
  const bool is_yaml =
      absl::EndsWithIgnoreCase(path, ".yaml") || absl::EndsWithIgnoreCase(path, ".yml");
  return is_yaml ? CheckYaml(path, content) : absl::OkStatus();
}

}  // namespace client
