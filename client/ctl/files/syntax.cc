// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/files/syntax.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/values/check.h"
#include "re2/re2.h"

namespace client {
namespace {

// The judge reads YAML 1.1, as most applications do. Each row has some of its reasons, and a form
// of YAML 1.2 that causes them in the line of the mistake, or in the line before.
constexpr std::pair<const char*, const char*> kNewerYaml[] = {
    // A document without ---, a blank line with a tab, and characters that need no escape.
    {"", R"(^\.\.\.|^ *\t\s*($|#)|[\x7f-\x{9f}\x{2028}\x{2029}\x{feff}\x{fffe}\x{ffff}])"},
    {"directive|document", "^%"},
    {"tab character|any token", R"([ :?-]\t|^\t([\[{"]|[^:\n]*$))"},
    // An empty key.
    {"expected key", R"(^[ ?-]*:(\s|$))"},
    {"mapping values", R"(:( &\S+)? :(\s|$))"},
    {"twice", R"(""|''|<<|\*|^[ -]*[?:])"},
    // &db.main
    {"anchor|alias|mapping|any token", R"((^|[\s\[{,])[&*][\w-]*[^\w\s,\[\]{}-])"},
    // [::1] and {a:}
    {"node content|','|any token|a tag", R"([\s\[{,:][:?])"},
    {"unexpected ':'", ""},
    // A key of two lines.
    {"or '}'", R"(([{,]|^)[^:,{}\n]+\n[^:\n]*:)"},
    {"a tag", R"([\[,])"},
};

bool Has(const std::string& text, const char* pattern) {
  return RE2::PartialMatch(text, absl::StrCat("(?m)", pattern));
}

bool IsBrokenYaml(const std::string& content, const values::Mistake& mistake) {
  // The other mistakes are limits of a policy.
  if (!Has(mistake.reason, "^not valid (UTF|YAML: [^<])| twice$")) return false;
  // A block of text as a whole document needs no indentation.
  if (Has(content, R"(^(--- .*)?[|>][-+\d]*\s*(#.*)?$)")) return false;
  // Some parsers take the last value without its indentation.
  if (Has(mistake.reason, "find expected ':'") &&
      Has(content, R"((:|-|[&!]\S*)\s*\n([\[{].*|[^:]*)\s*\z)"))
    return false;
  std::string place;
  size_t number = 0;
  for (const absl::string_view line :
       absl::StrSplit(absl::StripPrefix(content, "\xef\xbb\xbf"),
                      content.find('\n') == content.npos ? '\r' : '\n')) {
    ++number;
    if (number + 1 >= mistake.line && number <= mistake.line) absl::StrAppend(&place, line, "\n");
  }
  return std::ranges::none_of(kNewerYaml, [&](const auto& form) {
    return Has(mistake.reason, form.first) && Has(place, form.second);
  });
}

}  // namespace

SyntaxVerdict CheckSyntax(const std::string& path, const std::string& content) {
  const values::Language language = values::LanguageOfName(path);
  const std::optional<values::Mistake> mistake = values::CheckValue(content, language, nullptr);
  if (!mistake.has_value()) return {};
  const bool is_json = language == values::Language::kJson && !content.empty();
  return {absl::StrCat(path, ":", std::max<size_t>(mistake->line, 1), ": ", mistake->reason),
          language == values::Language::kYaml
              ? IsBrokenYaml(content, *mistake)
              : is_json && Has(mistake->reason, "^(not valid|is empty|has a number)")};
}

}  // namespace client
