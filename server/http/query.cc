// SPDX-License-Identifier: Apache-2.0

#include "server/http/query.h"

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "base/hex.h"

namespace server {
namespace {

std::optional<std::string> Decode(absl::string_view text) {
  std::string decoded;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '+') {
      decoded += ' ';
    } else if (text[at] != '%') {
      decoded += text[at];
    } else {
      const bool complete = at + 2 < text.size() && absl::ascii_isxdigit(text[at + 1]) &&
                            absl::ascii_isxdigit(text[at + 2]);
      if (!complete) return std::nullopt;
      decoded += base::BytesOfHex(text.substr(at + 1, 2));
      at += 2;
    }
  }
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
