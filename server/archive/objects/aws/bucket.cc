// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/aws/bucket.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/hex.h"
#include "base/md5.h"
#include "base/percent.h"
#include "base/random.h"
#include "base/sha256.h"
#include "base/status.h"

namespace server::aws {
namespace {

constexpr base::Duration kFirstPause = std::chrono::milliseconds(100);
constexpr base::Duration kPauseMax = std::chrono::seconds(8);
// A page has up to 1000 keys of 1 KiB.
constexpr size_t kAnswerBytesMax = 4 << 20;
constexpr int kPagesMax = 10'000;

std::string PayloadHash(const http_client::Request& request) {
  // TLS protects the bytes already.
  if (request.method == "PUT" && request.url.starts_with("https:")) return "UNSIGNED-PAYLOAD";
  base::Sha256 hash;
  hash.Add(request.body);
  return absl::BytesToHexString(hash.Finish());
}

// The form that the server signs. For S3, libcurl 7.88 and 8.14 sign a path as it is.
std::string EncodePath(const std::string& path) { return base::PercentEncoded(path, "/-._~"); }

// No credentials can read an object in cold storage.
bool MayBlameCredentials(const absl::Status& status) {
  return absl::IsPermissionDenied(status) && !HasErrorCode(status, "InvalidObjectState");
}

base::Duration Jittered(base::Duration pause) {
  return base::Duration(
      base::Random(base::EntropySeed()).Between(pause.count() / 2, pause.count()));
}

}  // namespace

Bucket::Bucket(Location location, bool may_ask_instance)
    : location_(std::move(location)),
      http_(location_.ca_file),
      credentials_(
          [=, this] { return FindCredentials(&http_, location_.region, may_ask_instance); },
          &clock_) {}

std::string Bucket::Describe(const std::string& name) const {
  return absl::StrCat("s3://", location_.bucket, "/", location_.prefix, name);
}

http_client::Request Bucket::RequestOf(const std::string& url, const BucketCall& call) const {
  http_client::Request request = call.request;
  request.url = url;
  if (!call.name.empty())
    absl::StrAppend(&request.url, "/", location_.prefix, EncodePath(call.name));
  if (!call.query.empty()) absl::StrAppend(&request.url, "?", http_client::EncodeQuery(call.query));
  // S3 demands this header. libcurl 7.88 signs its value, but does not add it.
  request.headers.push_back(absl::StrCat(call.signs_for_google ? "x-goog" : "x-amz",
                                         "-content-sha256: ", PayloadHash(request)));
  // Object Lock and batch deletions demand a checksum. This is the one that all servers know.
  if (request.method == "PUT" || call.query.contains("delete")) {
    request.headers.push_back("Content-MD5: " +
                              absl::Base64Escape(base::BytesOfHex(base::Md5Hex(request.body))));
  }
  // libcurl would call the body a form.
  if (request.method == "PUT" || request.method == "POST") {
    const bool is_xml = request.method == "POST" && !request.body.empty();
    request.headers.push_back(
        absl::StrCat("Content-Type: application/", is_xml ? "xml" : "octet-stream"));
  }
  request.patience = call.retry_policy.patience;
  request.response_bytes_max = kAnswerBytesMax;
  return request;
}

absl::StatusOr<http_client::Response> Bucket::SendOnce(http_client::Request request,
                                                       bool signs_for_google) {
  ASSIGN_OR_RETURN(const Credentials keys, credentials_.Get());
  if (signs_for_google) {
    request.signature = {"auto", "storage", keys.key_id, keys.secret};
  } else {
    request.signature = {location_.region, "s3", keys.key_id, keys.secret};
    if (!keys.token.empty()) request.headers.push_back("x-amz-security-token: " + keys.token);
  }
  ASSIGN_OR_RETURN(http_client::Response response, http_.Send(request));
  const absl::Status status = StatusOf(response, keys.token);
  if (MayBlameCredentials(status)) credentials_.Refused(keys);
  RETURN_IF_ERROR(status);
  return response;
}

absl::StatusOr<http_client::Response> Bucket::Send(const BucketCall& call) {
  bool has_taken = false;
  if (const std::string* const url = url_) return SendTo(*url, call, &has_taken);
  absl::StatusOr<http_client::Response> response;
  // Try the URL with the bucket in its path first, because release 0.3 has used that form.
  for (const std::string* const url : {&location_.identity, &location_.bucket_url}) {
    response = SendTo(*url, call, &has_taken);
    const absl::Status& status = response.status();
    // A call for the bucket itself can succeed at a wrong URL, so it proves nothing.
    if (!call.name.empty() && (status.ok() || absl::IsNotFound(status))) url_ = url;
    if (has_taken || !(MayBlameCredentials(status) || absl::IsFailedPrecondition(status))) break;
  }
  return response;
}

absl::StatusOr<http_client::Response> Bucket::SendTo(const std::string& url, const BucketCall& call,
                                                     bool* has_taken) {
  http_client::Request request = RequestOf(url, call);
  if (request.take != nullptr) {
    request.take = [&](int status, std::string_view bytes) {
      *has_taken = true;
      return call.request.take(status, bytes);
    };
  }
  const base::TimePoint end = clock_.Now() + call.retry_policy.window;
  base::Duration pause = kFirstPause;
  bool was_denied = false;
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<http_client::Response> response = SendOnce(request, call.signs_for_google);
    if (response.ok()) return response;
    if (call.name.empty() && absl::IsNotFound(response.status())) {
      response = absl::FailedPreconditionError(
          "the server takes the bucket for a key; check the endpoint");
    }
    // After a refusal, the next attempt has fresh credentials.
    const bool may_work =
        absl::IsUnavailable(response.status()) ||
        (MayBlameCredentials(response.status()) && !std::exchange(was_denied, true));
    if (!may_work || *has_taken || attempt == call.retry_policy.attempts || clock_.Now() > end) {
      return Named(absl::StrCat(request.method, " ", Describe(call.name)), response.status());
    }
    RETURN_IF_ERROR(http_.Pause(Jittered(pause)));
    pause = std::min(2 * pause, kPauseMax);
  }
}

absl::StatusOr<pugi::xml_node> Bucket::Ask(const BucketCall& call, const char* root,
                                           pugi::xml_document* document) {
  ASSIGN_OR_RETURN(const auto response, Send(call));
  const absl::StatusOr<pugi::xml_node> parsed = ParseAnswer(response.body, root, document);
  return parsed.ok() ? parsed : Named(Describe(call.name), parsed.status());
}

absl::Status Bucket::ForEachPage(BucketCall call, const char* root, const Markers& markers,
                                 absl::FunctionRef<absl::StatusOr<bool>(pugi::xml_node)> take) {
  http_client::Query last;
  for (int pages = 0; pages < kPagesMax && call.query != last; ++pages) {
    pugi::xml_document document;
    ASSIGN_OR_RETURN(const pugi::xml_node page, Ask(call, root, &document));
    ASSIGN_OR_RETURN(const bool wants_more, take(page));
    if (!wants_more || !page.child("IsTruncated").text().as_bool()) return absl::OkStatus();
    last = call.query;
    for (const auto& [parameter, element] : markers) {
      const std::string marker = page.child_value(element.c_str());
      // An empty marker would begin the list again.
      if (!marker.empty()) call.query[parameter] = marker;
    }
  }
  return absl::FailedPreconditionError(Describe(call.name) + ": the server's list has no end");
}

}  // namespace server::aws
