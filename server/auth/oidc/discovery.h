// SPDX-License-Identifier: Apache-2.0
//
// discovery.h: what a provider says about itself (OpenID Connect Discovery 1.0).
//
// Errors: InvalidArgument.

#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace server::oidc {

// Each URL is protected (settings.h), or empty if the provider has none.
struct Discovery {
  std::string keys_url;
  std::string authorization_url;
  std::string device_url;
  std::string token_url;
  std::string revocation_url;
  std::vector<std::string> scopes;
  // False: the client's secret goes into the form.
  bool takes_basic_auth = true;
};

std::string DiscoveryUrl(const std::string& issuer_url);
absl::StatusOr<Discovery> ParseDiscovery(std::string_view text, const std::string& issuer_url);

}  // namespace server::oidc
