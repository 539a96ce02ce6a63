// SPDX-License-Identifier: Apache-2.0
//
// location.h: where an s3:// URL points, by its parameters, the environment and the profile.
//
// Threads: any.

#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace server::aws {

// Who runs the endpoint, if its name tells.
enum class Provider { kOther, kAlibaba, kGoogle, kTencent };

struct Location {
  std::string bucket;
  // Empty, or ends with '/'. It needs no escaping in a URL or in XML.
  std::string prefix;
  std::string region;
  // Without '/' at its end.
  std::string bucket_url;
  // The bucket's URL in a form that does not depend on the addressing style. Archives record its
  // hash, so this form must never change.
  std::string identity;
  // True if only the profile has put the bucket into the host name. If `bucket_url` does not work,
  // `identity` may.
  bool may_need_path = false;
  Provider provider = Provider::kOther;
  // Empty: the system's authorities.
  std::string ca_file;
};

// `url` is what follows "s3://". Errors: InvalidArgument, which quotes nothing of the URL.
absl::StatusOr<Location> Locate(const std::string& url);

}  // namespace server::aws
