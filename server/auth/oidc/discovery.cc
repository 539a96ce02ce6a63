// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/discovery.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "server/auth/oidc/json_fields.h"
#include "server/auth/oidc/settings.h"

namespace server::oidc {

std::string DiscoveryUrl(const std::string& issuer_url) {
  return absl::StrCat(absl::StripSuffix(issuer_url, "/"), "/.well-known/openid-configuration");
}

absl::StatusOr<Discovery> ParseDiscovery(std::string_view text, const std::string& issuer_url) {
  const Json document = ParseJson(text);
  if (TextOf(document, "jwks_uri").empty()) {
    return absl::InvalidArgumentError("the discovery document is not JSON with a jwks_uri");
  }
  if (const std::string issuer = TextOf(document, "issuer"); issuer != issuer_url) {
    return absl::InvalidArgumentError(absl::StrCat("the provider calls itself \"", Excerpt(issuer),
                                                   "\", but url is \"", issuer_url, "\""));
  }
  Discovery found;
  for (const auto& [name, url] : {std::pair{"jwks_uri", &found.keys_url},
                                  {"authorization_endpoint", &found.authorization_url},
                                  {"device_authorization_endpoint", &found.device_url},
                                  {"token_endpoint", &found.token_url},
                                  {"revocation_endpoint", &found.revocation_url}}) {
    // Issuers without logins put a URN where an endpoint is required, so that is no error. A remote
    // provider must not direct requests to the plain ports of this host.
    const std::string given = TextOf(document, name);
    const bool drops_tls = issuer_url.starts_with("https:") && !given.starts_with("https:");
    if (IsProtectedUrl(given) && !drops_tls) *url = given;
  }
  if (found.keys_url.empty())
    return absl::InvalidArgumentError("jwks_uri must begin with https://");
  found.scopes = TextsIn(FieldOf(document, "scopes_supported"));
  const auto methods = TextsIn(FieldOf(document, "token_endpoint_auth_methods_supported"));
  found.takes_basic_auth = methods.empty() || std::ranges::contains(methods, "client_secret_basic");
  return found;
}

}  // namespace server::oidc
