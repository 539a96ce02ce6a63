// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/configuration/masked_lines.h"

#include "absl/strings/str_cat.h"
#include "base/values/language.h"
#include "re2/re2.h"

namespace client {

std::vector<std::string> MaskedLines(std::string_view file_name,
                                     const std::vector<std::string_view>& lines) {
  // Any bytes must match.
  static const RE2 kLine(R"((?s)((\s*)(?:- +)*)(.*?)(\s*))", RE2::Latin1);
  static const RE2 kMapping(R"((?s)("?[\w.-]+"? *:(?: +|$))(.*))");
  static const RE2 kProperty(R"((?s)([\w.\[\]-]+ *[=:] *)([^=].*))");
  static const RE2 kSecretName("(?i)pass|pw|secret|key|token|credential|pin|code|salt|auth");
  static const RE2 kHarmless(
      R"((?i)(true|false|null|-?\d{1,5}(\.\d{1,3})?([kmg]i?b?|ms|[shd%])?),?)");
  static const RE2 kStructure(R"([\[\]{},|>-]*)");
  static const RE2 kHasNoText(R"([\[\]{},]*|#.*|&\S+|---)");
  const values::Language language = values::LanguageOfName(file_name);
  const bool is_properties = language == values::Language::kProperties;
  std::vector<std::string> masked;
  // A line with at least this indentation continues the value above it.
  size_t continues_from = std::string::npos;
  for (const std::string_view line : lines) {
    std::string start, indent, text, end, name, value;
    RE2::FullMatch(std::string(line), kLine, &start, &indent, &text, &end);
    const bool continues = indent.size() >= continues_from;
    if (continues || language == values::Language::kNone ||
        !RE2::FullMatch(text, is_properties ? kProperty : kMapping, &name, &value))
      value = text;
    const bool is_shown = RE2::FullMatch(value, kStructure) ||
                          (!name.empty() && !RE2::PartialMatch(name, kSecretName) &&
                           RE2::FullMatch(value, kHarmless));
    masked.push_back(absl::StrCat(start, name, is_shown ? value : "***", end));
    if (is_properties) {
      continues_from = text.ends_with('\\') ? 0 : std::string::npos;
    } else if (!continues && !text.empty()) {
      const size_t depth = name.empty() ? indent.size() : start.size();
      continues_from = RE2::FullMatch(value, kHasNoText) ? std::string::npos : depth + 1;
    }
  }
  return masked;
}

}  // namespace client
