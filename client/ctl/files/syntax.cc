// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/files/syntax.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "base/values/json_error.h"
#include "base/values/language.h"
#include "client/ctl/files/yaml_syntax.h"
#include "nlohmann/json.hpp"

namespace client {
namespace {

absl::Status Problem(const std::string& path, size_t line, absl::string_view cause) {
  return absl::InvalidArgumentError(absl::StrCat(path, ":", line, ": ", cause));
}

// Builds nothing, and keeps the first error.
struct JsonCheck : nlohmann::detail::json_sax_acceptor<nlohmann::json> {
  bool parse_error(size_t read, const std::string& /*token*/,
                   const nlohmann::json::exception& error) {
    mistake = values::MistakeOfJsonError(content, read, error.what());
    return false;
  }

  std::string_view content;
  std::optional<values::Mistake> mistake;
};

absl::Status CheckJson(const std::string& path, std::string_view content) {
  JsonCheck check = {{}, content};
  const auto mistake = nlohmann::json::sax_parse(content, &check)
                           ? values::FindZeroByteInJson(content)
                           : check.mistake;
  return mistake.has_value() ? Problem(path, mistake->line, mistake->reason) : absl::OkStatus();
}

absl::Status CheckYaml(const std::string& path, std::string_view content) {
  const auto mistake = FindYamlMistake(content);
  if (!mistake.has_value()) return absl::OkStatus();
  return Problem(path, mistake->line, "not valid YAML: " + mistake->reason);
}

}  // namespace

absl::Status CheckSyntax(const std::string& path, std::string_view content) {
  if (content.empty()) return absl::OkStatus();
  using values::Language;
  const Language language = values::LanguageOfName(path);
  if (language == Language::kJson) return CheckJson(path, content);
  return language == Language::kYaml ? CheckYaml(path, content) : absl::OkStatus();
}

}  // namespace client
