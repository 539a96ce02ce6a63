// SPDX-License-Identifier: Apache-2.0

#include "server/http/query.h"

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/percent.h"

namespace server {
namespace {

std::optional<std::string> Decode(absl::string_view text) {
  std::string decoded = base::PercentDecoded(absl::StrReplaceAll(text, {{"+", " "}}));
  // Each whole escape has lost two characters.
  if (decoded.size() + 2 * std::ranges::count(text, '%') != text.size()) return std::nullopt;
  return decoded;
}

}  // namespace

Query ParseQuery(std::string_view query) {
  Query parameters;
  for (const absl::string_view part :
       absl::StrSplit(absl::string_view(query.data(), query.size()), '&', absl::SkipEmpty())) {
    const std::pair<absl::string_view, absl::string_view> halves =
        absl::StrSplit(part, absl::MaxSplits('=', 1));
    std::optional<std::string> name = Decode(halves.first);
    std::optional<std::string> value = Decode(halves.second);
    if (name && value) parameters.emplace_back(*std::move(name), *std::move(value));
  }
  return parameters;
}

bool Has(const Query& query, std::string_view name) {
  return std::any_of(query.begin(), query.end(),
                     [&](const auto& parameter) { return parameter.first == name; });
}

bool Has(const Query& query, std::string_view name, std::string_view value) {
  return std::any_of(query.begin(), query.end(), [&](const auto& parameter) {
    return parameter.first == name && parameter.second == value;
  });
}

}  // namespace server
