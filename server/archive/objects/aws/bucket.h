// SPDX-License-Identifier: Apache-2.0
//
// bucket.h: sends signed requests to an S3 bucket, and repeats those that may work next time.
//
// Threads: any, several at a time.
// Errors:  those of StatusOf (answer.h), of the credentials and of the client. Each names the key.

#pragma once

#include <atomic>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/http_client/client.h"
#include "base/http_client/url_text.h"
#include "base/time.h"
#include "server/archive/objects/aws/answer.h"
#include "server/archive/objects/aws/credential_cache.h"
#include "server/archive/objects/aws/location.h"

namespace server::aws {

struct RetryPolicy {
  int attempts;
  // The timeout of one attempt (see http_client::Request).
  base::Duration patience;
  // No attempt begins later than this after the first one.
  base::Duration window;
};

// For a call that its caller can repeat cheaply.
inline constexpr RetryPolicy kBrief = {4, std::chrono::seconds(10), std::chrono::seconds(15)};
// For a step whose failure would waste a long transfer.
inline constexpr RetryPolicy kPatient = {18, std::chrono::minutes(1), std::chrono::minutes(3)};

struct BucketCall {
  // Below the prefix. Empty: the call is for the bucket.
  std::string name;
  http_client::Query query;
  // The bucket sets its URL, its signature and its limits.
  http_client::Request request;
  RetryPolicy retry_policy = kBrief;
  // Google refuses its own headers beside those of AWS's signature.
  bool signs_for_google = false;
};

class Bucket {
 public:
  Bucket(Location location, bool may_ask_instance);

  // A call is not repeated once its `take` has got bytes.
  absl::StatusOr<http_client::Response> Send(const BucketCall& call);
  // Also parses the answer, like ParseAnswer.
  absl::StatusOr<pugi::xml_node> Ask(const BucketCall& call, const char* root,
                                     pugi::xml_document* document);

  // For each parameter that continues a list, the element of a page that has its value.
  using Markers = http_client::Query;
  // Passes each page of a list to `take`, until that returns false.
  absl::Status ForEachPage(BucketCall call, const char* root, const Markers& markers,
                           absl::FunctionRef<absl::StatusOr<bool>(pugi::xml_node page)> take);

  void Cancel() { http_.Cancel(); }

  const std::string& prefix() const { return location_.prefix; }
  // "s3://BUCKET/PREFIX/NAME", for errors.
  std::string Describe(const std::string& name) const;

 private:
  http_client::Request RequestOf(const std::string& url, const BucketCall& call) const;
  absl::StatusOr<http_client::Response> SendTo(const std::string& url, const BucketCall& call,
                                               bool* has_taken);
  absl::StatusOr<http_client::Response> SendOnce(http_client::Request request,
                                                 bool signs_for_google);

  const Location location_;
  // Null until one of the two URLs of the bucket has worked.
  std::atomic<const std::string*> url_ = location_.may_need_path ? nullptr : &location_.bucket_url;
  const base::SystemClock clock_;
  http_client::Client http_;
  CredentialCache credentials_;
};

}  // namespace server::aws
