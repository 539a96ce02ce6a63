// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/aws/answer.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"

namespace server::aws {
namespace {

constexpr size_t kQuotedBytesMax = 300;

absl::StatusCode CodeOf(int http_status, std::string_view name) {
  using enum absl::StatusCode;
  // A 404 alone may also mean a missing bucket, or a wrong endpoint.
  constexpr std::pair<std::string_view, absl::StatusCode> kByName[] = {
      {"NoSuchKey", kNotFound},
      {"NoSuchUpload", kNotFound},
      {"FileAlreadyExists", kAlreadyExists},
      {"AccessDenied", kPermissionDenied},
      {"ExpiredToken", kPermissionDenied},
      {"InvalidToken", kPermissionDenied},
      {"TokenRefreshRequired", kPermissionDenied},
      {"QuotaExceeded", kResourceExhausted},
      {"BadDigest", kUnavailable},
      {"IncompleteBody", kUnavailable},
      {"RequestTimeout", kUnavailable},
      {"XAmzContentSHA256Mismatch", kUnavailable},
      {"IDPCommunicationError", kUnavailable},
      {"Throttling", kUnavailable}};
  for (const auto& [known, code] : kByName) {
    if (name == known) return code;
  }
  switch (http_status) {
    case 401:
    case 403:
      return kPermissionDenied;
    case 200:
    case 408:
    case 409:
    case 429:
      return kUnavailable;
    case 412:
      return kAlreadyExists;
    case 416:
      return kOutOfRange;
    case 507:
      return kResourceExhausted;
    default:
      return http_status >= 500 && http_status != 501 ? kUnavailable : kFailedPrecondition;
  }
}

}  // namespace

absl::StatusOr<pugi::xml_node> ParseAnswer(const std::string& body, const char* root,
                                           pugi::xml_document* document) {
  if (document->load_buffer(body.data(), body.size()) && !document->child(root).empty()) {
    return document->child(root);
  }
  return absl::UnavailableError(absl::StrCat("the server's answer is no ", root));
}

absl::Status StatusOf(const http_client::Response& response, const std::string& secret) {
  pugi::xml_document document;
  document.load_buffer(response.body.data(), response.body.size());
  pugi::xml_node error = document.child("Error");
  if (error.empty()) error = document.child("ErrorResponse").child("Error");
  // S3 sends the status of a long request before it knows the result.
  if (response.ok() && error.empty()) return absl::OkStatus();
  return ErrorOf(response.status, error, secret);
}

absl::Status ErrorOf(int http_status, const pugi::xml_node& error, const std::string& secret) {
  const char* name = error.child_value("Code");
  std::string text = absl::StrCat("HTTP ", http_status);
  if (!error.empty()) absl::StrAppend(&text, " ", name, ": ", error.child_value("Message"));
  if (!secret.empty()) absl::StrReplaceAll({{secret, "..."}}, &text);
  return {CodeOf(http_status, name),
          absl::CHexEscape(text.substr(0, kQuotedBytesMax)) +
              (http_status / 100 == 3 ? " (check the region and the endpoint)" : "")};
}

bool HasErrorCode(const absl::Status& status, const char* code) {
  return absl::StrContains(status.message(), absl::StrCat(" ", code, ": "));
}

std::optional<int64_t> UnixMsOf(const std::string& time) {
  // A later time would overflow a base::Duration.
  constexpr absl::Time kLatest = absl::FromUnixSeconds(int64_t{1} << 33);
  absl::Time parsed;
  if (!absl::ParseTime(absl::RFC3339_full, time, &parsed, nullptr) || parsed <= absl::UnixEpoch()) {
    return std::nullopt;
  }
  return absl::ToUnixMillis(std::min(parsed, kLatest));
}

absl::Status Named(const std::string& what, const absl::Status& status) {
  return {status.code(), absl::StrCat(what, ": ", status.message())};
}

}  // namespace server::aws
