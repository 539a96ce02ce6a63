// SPDX-License-Identifier: Apache-2.0

#include "rpc/http/http2_request_rules.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/match.h"
#include "rpc/content_type.h"

namespace rpc {
namespace {

constexpr std::string_view kConnectionFields[] = {"connection", "keep-alive", "proxy-connection",
                                                  "transfer-encoding", "upgrade"};

bool Passes(int (*check)(const uint8_t*, size_t), std::string_view text) {
  return check(reinterpret_cast<const uint8_t*>(text.data()), text.size()) != 0;
}

}  // namespace

bool Http2RequestRules::IsFirst(Field field) {
  return (std::exchange(seen_, seen_ | field) & field) == 0;
}

bool Http2RequestRules::TakeAuthority(Field field, std::string_view value) {
  has_odd_authority_ |= value.empty() || !Passes(nghttp2_check_authority, value);
  return IsFirst(field);
}

bool Http2RequestRules::TakePseudoField(std::string_view name, std::string_view value) {
  if (has_head_ || (seen_ & kRegular) != 0) return false;
  if (name == ":authority") return TakeAuthority(kAuthority, value);
  if (value.empty() || value.find_first_of(" \t") != std::string_view::npos) return false;
  if (name == ":path") return IsFirst(kPath) && (value.front() == '/' || value == "*");
  if (name == ":scheme") return IsFirst(kScheme);
  is_connect_ = value == "CONNECT";
  return name == ":method" && IsFirst(kMethod) && Passes(nghttp2_check_method, value);
}

bool Http2RequestRules::TakeRegularField(std::string_view name, std::string_view value) {
  seen_ |= kRegular;
  if (name == "host") return TakeAuthority(kHost, value);
  if (name == "te") return absl::EqualsIgnoreCase({value.data(), value.size()}, "trailers");
  if (name == "content-type") {
    is_grpc_ = IsGrpcContentType(value);
    return true;
  }
  if (name == "content-length") {
    if (missing_bytes_) return false;
    const auto [end, error] = std::from_chars(value.begin(), value.end(), missing_bytes_.emplace());
    return error == std::errc() && end == value.end();
  }
  return Passes(nghttp2_check_header_name, name) && !std::ranges::contains(kConnectionFields, name);
}

bool Http2RequestRules::AddField(std::string_view name, std::string_view value) {
  return Require(
      Passes(nghttp2_check_header_value_rfc9113, value) &&
      (name.starts_with(':') ? TakePseudoField(name, value) : TakeRegularField(name, value)));
}

bool Http2RequestRules::EndFields(bool ended) {
  const unsigned all = unsigned{kMethod} | kScheme | kPath;
  const bool are_trailers = std::exchange(has_head_, true);
  return Require((ended || !are_trailers) &&
                 (seen_ & all) == (is_connect_ ? unsigned{kMethod} : all) &&
                 (is_grpc_ ||
                  ((seen_ & (unsigned{kAuthority} | kHost)) != 0 && !has_odd_authority_))) &&
         AddData(0, ended);
}

bool Http2RequestRules::AddData(uint64_t bytes, bool ended) {
  if (!missing_bytes_) return is_valid_;
  const uint64_t missing = std::exchange(*missing_bytes_, *missing_bytes_ - bytes);
  return Require(ended ? bytes == missing : bytes <= missing);
}

}  // namespace rpc
