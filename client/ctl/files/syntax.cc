// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/files/syntax.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/age/sealed.h"
#include "base/values/check.h"
#include "base/values/yaml_events.h"
#include "nlohmann/json.hpp"
#include "re2/re2.h"

namespace client {
namespace {

// CheckValue reads YAML 1.1, as most applications do, and so refuses some valid YAML 1.2. Each row
// has a pattern for the error, and one for the YAML 1.2 that causes it in that line or the one
// before.
constexpr std::pair<const char*, const char*> kNewerYaml[] = {
    // A document without ---, a blank line with a tab, and characters that need no escape.
    {"", R"(^\.\.\.|^ *\t\s*($|#)|[\x7f-\x{9f}\x{feff}\x{fffe}\x{ffff}])"},
    {"directive|document", "^%"},
    {"tab character|any token", R"([ :?-]\t|^\t([\[{"]|[^:\n]*$))"},
    // An empty key.
    {"expected key", R"(^[ ?-]*:(\s|$))"},
    {"mapping values", R"(:( &\S+)? :(\s|$))"},
    // Keys that name no setting: empty ones, merges, aliases and collections.
    {"property (<<)? twice", ""},
    {"twice", R"((^|[{,])[ -]*[*?])"},
    // JSON's way to write an emoji, and a key of more than 1,024 characters.
    {"Unicode character escape", R"(\\u[dD][89abAB])"},
    {"mapping values|or '}'|find expected ':'", R"([^:\n]{1000}:)"},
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

// Lines count from 1.
std::string LinesOf(const std::string& content, size_t first, size_t last) {
  std::string lines;
  size_t number = 0;
  for (const absl::string_view line :
       absl::StrSplit(absl::StripPrefix(content, "\xef\xbb\xbf"),
                      content.find('\n') == content.npos ? '\r' : '\n')) {
    ++number;
    if (number >= first && number <= last) absl::StrAppend(&lines, line, "\n");
  }
  return lines;
}

bool IsBrokenYaml(const std::string& content, const values::Mistake& mistake) {
  // The other mistakes are limits of a policy.
  if (!Has(mistake.reason, "^not valid (UTF|YAML: [^<])| twice$")) return false;
  // A block of text as a whole document needs no indentation.
  if (Has(content, R"(^(--- .*)?[|>][-+\d]*\s*(#.*)?$)")) return false;
  // These end a line only in YAML 1.1, so the mistake may be none, and its line is unknown.
  if (Has(content, R"([\x{85}\x{2028}\x{2029}])") && Has(mistake.reason, "YAML")) return false;
  // Some parsers take the last value without its indentation.
  if (size_t key = 0;
      RE2::PartialMatch(mistake.reason, R"(expected ':'.* line (\d+))", &key) &&
      Has(LinesOf(content, 1, key - 1), R"((:|(^|\s)(-+|[&!]\S*))\s*\z)") &&
      Has(LinesOf(content, key, SIZE_MAX), R"(\A([\[{].*|[^:<=>](:\S|[^:])*)\s*\z)"))
    return false;
  const std::string line = LinesOf(content, mistake.line, mistake.line);
  // No version of YAML indents with tabs, or takes *.example.com for a text.
  if (Has(mistake.reason, "any token|violates") &&
      Has(line, R"(^ *\t\s*(- |([\w.-]+|"[^"]*"):\s))") && !Has(content, R"(\A\s*[\[{])"))
    return true;
  if (std::string name; Has(mistake.reason, "scanning an alias") &&
                        RE2::PartialMatch(line, R"((?:^|[\s\[{,])\*([^\s,\[\]{}]+))", &name) &&
                        !absl::StrContains(content, "&" + name))
    return true;
  const std::string place = LinesOf(content, std::max<size_t>(mistake.line, 1) - 1, mistake.line);
  return std::ranges::none_of(kNewerYaml, [&](const auto& form) {
    return Has(mistake.reason, form.first) && Has(place, form.second);
  });
}

// CheckValue stops at its first mistake, which may be harmless. This looks for a later one.
std::optional<values::Mistake> FindUnreadableYaml(const std::string& content) {
  constexpr int kDepthMax = 1000;
  int depth = 0;
  auto mistake = values::ReadYamlEvents(content, [&](const values::YamlEvent& event) {
    if (event.kind == event.kSequence || event.kind == event.kMapping) ++depth;
    if (event.kind == event.kEnd) --depth;
    return depth <= kDepthMax;
  });
  if (mistake.has_value()) mistake->reason.insert(0, "not valid YAML: ");
  return mistake;
}

}  // namespace

SyntaxVerdict CheckSyntax(const std::string& path, const std::string& content) {
  if (age::IsSealed(content)) return {};
  const values::Language language = values::LanguageOfName(path);
  std::optional<values::Mistake> mistake = values::CheckValue(content, language, nullptr);
  if (!mistake.has_value()) return {};
  bool is_fatal = false;
  if (language == values::Language::kYaml && !(is_fatal = IsBrokenYaml(content, *mistake))) {
    const std::optional<values::Mistake> later = FindUnreadableYaml(content);
    is_fatal = later.has_value() && IsBrokenYaml(content, *later);
    if (is_fatal) mistake = later;
  } else if (language == values::Language::kJson && !content.empty()) {
    is_fatal = Has(mistake->reason, "^(not valid|is empty|has a number)");
    if (!is_fatal && !nlohmann::json::accept(content)) {
      mistake->reason += ", and is not valid JSON";
      is_fatal = true;
    }
  }
  return {absl::StrCat(path, ":", std::max<size_t>(mistake->line, 1), ": ", mistake->reason),
          is_fatal};
}

}  // namespace client
