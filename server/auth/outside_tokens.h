// SPDX-License-Identifier: Apache-2.0
//
// outside_tokens.h: the tokens of identity providers for single sign-on, as the authenticator and
// the guard see them. Their users, the "outside users", have no record in the cluster.
// oidc/ has the implementation.
//
// Threads: any. No function waits for a provider.

#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "store/auth/auth_view.h"

namespace server {

// An outside user is named "sso:ISSUER:NAME".
inline constexpr char kOutsidePrefix[] = "sso:";

class OutsideTokens {
 public:
  virtual ~OutsideTokens() = default;

  // Empty if the token names none of the issuers.
  // Errors: Unauthenticated; PermissionDenied for a user without a role; Unavailable if the
  //         issuer's keys could not be fetched.
  virtual std::optional<absl::StatusOr<store::Caller>> CallerOf(std::string_view token) const = 0;
  // True if the issuer may have a key for the token that this member has not seen yet.
  virtual bool LacksKey(std::string_view token) const = 0;
  // Calls `done` after an attempt to fetch that key, or at once if none is lacking.
  virtual void FetchKey(std::string_view token, std::function<void()> done) const = 0;
};

}  // namespace server
