// SPDX-License-Identifier: Apache-2.0

#include "base/http_client/url_text.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/percent.h"

namespace http_client {

std::string EncodeQuery(const Query& query) {
  std::string text;
  for (const auto& [name, value] : query) {
    absl::StrAppend(&text, text.empty() ? "" : "&", base::PercentEncoded(name), "=",
                    base::PercentEncoded(value));
  }
  return text;
}

std::optional<std::string> DecodePercent(const std::string& text) {
  std::string decoded = base::PercentDecoded(text);
  if (std::ranges::any_of(decoded, absl::ascii_iscntrl)) return std::nullopt;
  return decoded;
}

}  // namespace http_client
