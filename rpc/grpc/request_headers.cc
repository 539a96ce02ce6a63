// SPDX-License-Identifier: Apache-2.0

#include "rpc/grpc/request_headers.h"

#include <algorithm>
#include <array>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "rpc/content_type.h"
#include "rpc/grpc/grpc_text.h"

namespace rpc {
namespace {

// The headers of most requests fit into this size.
constexpr size_t kUsualBytes = 256;
// These headers are dropped, because no service needs them.
constexpr std::array<std::string_view, 4> kIgnored = {"te", "grpc-accept-encoding",
                                                      "accept-encoding", "content-length"};

// The text as an error shows it.
std::string Shown(std::string_view text) {
  constexpr size_t kShownMax = 100;
  return absl::CHexEscape(std::string(text.substr(0, kShownMax)));
}

}  // namespace

void RequestHeaders::Add(std::string_view name, std::string_view value, base::TimePoint now) {
  constexpr size_t kFieldOverheadBytes = 32;
  bytes_ += name.size() + value.size() + kFieldOverheadBytes;
  if (too_large()) return;
  if (name == ":method") {
    http_method_ = Keep(value);
  } else if (name == ":path") {
    path_ = Keep(value);
  } else if (name == ":authority") {
    authority_ = Keep(value);
  } else if (name == "content-type") {
    content_type_ = Keep(value);
  } else if (name == "grpc-encoding") {
    encoding_ = Keep(value);
  } else if (name == "grpc-timeout") {
    AddTimeout(value, now);
  } else if (!name.starts_with(':') &&
             std::find(kIgnored.begin(), kIgnored.end(), name) == kIgnored.end()) {
    AddMetadata(name, value);
  }
}

RequestHeaders::Part RequestHeaders::Keep(std::string_view text) {
  if (text_.empty()) text_.reserve(kUsualBytes);
  const Part part = {static_cast<uint32_t>(text_.size()), static_cast<uint32_t>(text.size())};
  text_ += text;
  return part;
}

void RequestHeaders::AddTimeout(std::string_view value, base::TimePoint now) {
  timeout_ = Keep(value);
  const std::optional<base::Duration> timeout = ParseGrpcTimeout(value);
  if (timeout) {
    deadline_ = now + *timeout;
  } else if (!malformed_) {
    malformed_ = {"400",
                  absl::InternalError(absl::StrCat("malformed grpc-timeout: ", Shown(value)))};
  }
}

void RequestHeaders::AddMetadata(std::string_view name, std::string_view value) {
  if (!name.ends_with("-bin")) {
    metadata_.emplace_back(Keep(name), Keep(value));
    return;
  }
  const std::optional<std::string> decoded = DecodeBinaryHeader(value);
  if (decoded) {
    metadata_.emplace_back(Keep(name), Keep(*decoded));
  } else if (!malformed_) {
    malformed_ = {"400", absl::InternalError(absl::StrCat("malformed binary metadata \"",
                                                          Shown(value), "\" in header \"",
                                                          Shown(name), "\": it is not base64"))};
  }
}

bool RequestHeaders::is_grpc() const { return IsGrpcContentType(At(content_type_)); }

HttpRequest RequestHeaders::ToHttpRequest() const {
  HttpRequest request;
  request.method = At(http_method_);
  const std::string_view path = At(path_);
  const size_t question = path.find('?');
  if (question != std::string_view::npos) request.query = path.substr(question + 1);
  request.path = path.substr(0, question);
  for (const auto& [name, value] : metadata_) {
    // Handlers of plain HTTP get binary metadata encoded, as over HTTP/1.1.
    std::string text(At(value));
    if (At(name).ends_with("-bin")) text = absl::Base64Escape(text);
    request.fields.emplace_back(At(name), std::move(text));
  }
  if (timeout_.size > 0) request.fields.emplace_back("grpc-timeout", At(timeout_));
  if (authority_.size > 0) request.fields.emplace_back("host", At(authority_));
  if (content_type_.size > 0) request.fields.emplace_back("content-type", At(content_type_));
  return request;
}

// The checks have the same order as in grpc-go.
std::optional<RequestHeaders::Refusal> RequestHeaders::Check(base::TimePoint now) const {
  if (too_large()) {
    return Refusal{"431", absl::ResourceExhaustedError(absl::StrCat(
                              "datum: the header fields are larger than ", kBytesMax, " bytes"))};
  }
  if (!is_grpc()) {
    return Refusal{"415",
                   absl::InvalidArgumentError(absl::StrCat("invalid gRPC request content-type \"",
                                                           Shown(At(content_type_)), "\""))};
  }
  if (malformed_) return malformed_;
  if (At(http_method_) != "POST") {
    return Refusal{"405", absl::InternalError(
                              absl::StrCat("Received a HEADERS frame with :method \"",
                                           Shown(At(http_method_)), "\" which should be POST"))};
  }
  if (deadline_ <= now) {
    return Refusal{"200", absl::DeadlineExceededError("context deadline exceeded")};
  }
  if (!path().starts_with('/') || path().rfind('/') == 0) {
    return Refusal{"200", absl::UnimplementedError(
                              absl::StrCat("malformed method name: \"", Shown(path()), "\""))};
  }
  return std::nullopt;
}

std::optional<std::string_view> RequestHeaders::Metadata(std::string_view name) const {
  for (const auto& [known, value] : metadata_) {
    if (At(known) == name) return At(value);
  }
  return std::nullopt;
}

}  // namespace rpc
