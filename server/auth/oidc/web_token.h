// SPDX-License-Identifier: Apache-2.0
//
// web_token.h: checks one token of an issuer (RFC 7519, RFC 8725), and maps it to a user with
// roles. It has no state, and does no I/O.
//
// Errors: Unauthenticated, or PermissionDenied for a user without a role. None quotes the token.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/auth/oidc/json_fields.h"
#include "server/auth/oidc/settings.h"
#include "server/auth/oidc/web_keys.h"
#include "store/auth/auth_view.h"

namespace server::oidc {

inline constexpr size_t kWebTokenBytesMax = 16 << 10;

// Ends with etcd's text, by which clients know that a new token may help.
absl::Status TokenRefusal(const std::string& cause);

class WebToken {
 public:
  // Checks only the form. Empty if the text is no signed JSON web token, or too long.
  static std::optional<WebToken> Parse(std::string_view text);

  absl::StatusOr<store::Caller> Check(const IssuerSettings& issuer, const WebKeys& keys,
                                      int64_t unix_seconds) const;
  // True if the token could be valid with a key that is not among these.
  bool LacksKeyIn(const WebKeys& keys) const;

  // Anybody may have written these, unless Check has succeeded.
  std::string issuer() const { return TextOf(claims_, "iss"); }
  std::string subject() const { return TextOf(claims_, "sub"); }
  std::vector<std::string> GroupsFor(const IssuerSettings& issuer) const;
  bool HasAudienceOf(const IssuerSettings& issuer) const;
  std::string nonce() const { return TextOf(claims_, "nonce"); }
  int64_t expires_at() const { return NumberOf(claims_, "exp").value_or(0); }

 private:
  absl::Status CheckSignature(const WebKeys& keys) const;
  absl::Status CheckClaims(const IssuerSettings& issuer, int64_t unix_seconds) const;

  Json header_;
  Json claims_;
  std::string signed_part_;
  std::string signature_;
};

}  // namespace server::oidc
