// SPDX-License-Identifier: Apache-2.0

#include "server/http/call_fields.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "rpc/grpc/grpc_text.h"

namespace server {
namespace {

constexpr std::string_view kMetadataPrefix = "grpc-metadata-";

absl::string_view View(std::string_view text) { return {text.data(), text.size()}; }

absl::Status Malformed(std::string_view name, std::string_view value) {
  return absl::InvalidArgumentError(
      absl::StrCat("invalid ", View(name), ": ", absl::CHexEscape(std::string(value))));
}

// The token that a browser sends when it opens a WebSocket. As in etcd, the cookie comes first.
std::optional<std::string> TokenOfWebSocket(const rpc::HttpRequest& request) {
  if (const auto cookies = request.Find("cookie")) {
    for (absl::string_view cookie : absl::StrSplit(View(*cookies), ';')) {
      cookie = absl::StripAsciiWhitespace(cookie);
      if (absl::ConsumePrefix(&cookie, "token=")) return std::string(cookie);
    }
  }
  if (const auto protocols = request.Find("sec-websocket-protocol")) {
    const std::pair<absl::string_view, absl::string_view> parts =
        absl::StrSplit(View(*protocols), absl::MaxSplits(',', 1));
    if (absl::StripAsciiWhitespace(parts.first) == "Bearer") {
      return std::string(absl::StripAsciiWhitespace(parts.second));
    }
  }
  return std::nullopt;
}

}  // namespace

absl::StatusOr<CallFields> CallFields::Read(const rpc::HttpRequest& request, base::TimePoint now) {
  CallFields read;
  for (const auto& [name, value] : request.fields) {
    if (name == "grpc-timeout") {
      const std::optional<base::Duration> timeout = rpc::ParseGrpcTimeout(value);
      if (!timeout) return Malformed(name, value);
      read.deadline_ = now + *timeout;
    } else if (name.starts_with(kMetadataPrefix)) {
      std::optional<std::string> decoded = value;
      if (name.ends_with("-bin")) decoded = rpc::DecodeBinaryHeader(value);
      if (!decoded) return Malformed(name, value);
      read.metadata_.emplace_back(name.substr(kMetadataPrefix.size()), *std::move(decoded));
    }
  }
  // The token is added after the other metadata, so that Grpc-Metadata-Token has priority.
  std::optional<std::string> token;
  if (request.websocket) token = TokenOfWebSocket(request);
  // The password for a proxy is no token.
  if (const auto field = request.Find("authorization");
      !token && field && !absl::StartsWithIgnoreCase(View(*field), "Basic ")) {
    token = std::string(*field);
  }
  if (token) {
    read.metadata_.emplace_back("authorization", *token);
    read.metadata_.emplace_back("token", *token);
  }
  if (const auto agent = request.Find("user-agent")) {
    read.metadata_.emplace_back("user-agent", *agent);
  }
  return read;
}

std::optional<std::string_view> CallFields::Metadata(std::string_view name) const {
  for (const auto& [known, value] : metadata_) {
    if (known == name) return value;
  }
  return std::nullopt;
}

}  // namespace server
