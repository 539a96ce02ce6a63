// SPDX-License-Identifier: Apache-2.0

#include "base/http_client/url_text.h"

#include <curl/curl.h>

#include <algorithm>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "glog/logging.h"

namespace http_client {
namespace {

using CurlText = std::unique_ptr<char, decltype(&curl_free)>;

std::string EncodePercent(const std::string& text) {
  const CurlText encoded(curl_easy_escape(nullptr, text.c_str(), text.size()), curl_free);
  CHECK(encoded != nullptr);
  return encoded.get();
}

}  // namespace

std::string EncodeQuery(const Query& query) {
  std::string text;
  for (const auto& [name, value] : query) {
    absl::StrAppend(&text, text.empty() ? "" : "&", EncodePercent(name), "=", EncodePercent(value));
  }
  return text;
}

std::optional<std::string> DecodePercent(const std::string& text) {
  int size = 0;
  const CurlText bytes(curl_easy_unescape(nullptr, text.c_str(), text.size(), &size), curl_free);
  CHECK(bytes != nullptr);
  std::string decoded(bytes.get(), size);
  if (std::ranges::any_of(decoded, absl::ascii_iscntrl)) return std::nullopt;
  return decoded;
}

}  // namespace http_client
