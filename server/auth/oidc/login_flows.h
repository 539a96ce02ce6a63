// SPDX-License-Identifier: Apache-2.0
//
// login_flows.h: the member as the provider's client. proto/sign_on.proto describes the steps.
//
// Threads: any, but no event loop: each function may wait for the provider.
// Errors:  Unavailable if another attempt may succeed; Unauthenticated if the provider refuses;
//          FailedPrecondition if it lacks the flow; InvalidArgument; those of web_token.h.

#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "proto/sign_on.pb.h"
#include "server/auth/oidc/verifier.h"

namespace server::oidc {

class LoginFlows {
 public:
  // `issuer` has a client id. Both must outlive this object.
  LoginFlows(Issuer* issuer, const Verifier* verifier) : issuer_(issuer), verifier_(verifier) {}

  const std::string& provider() const { return issuer_->settings().name; }

  absl::StatusOr<datum::signon::BeginCodeResponse> BeginCode(
      const datum::signon::BeginCodeRequest& request) const;
  absl::StatusOr<datum::signon::BeginDeviceResponse> BeginDevice(
      const datum::signon::BeginDeviceRequest& request) const;
  absl::StatusOr<datum::signon::TokenResponse> Token(
      const datum::signon::TokenRequest& request) const;
  absl::StatusOr<datum::signon::RevokeResponse> Revoke(
      const datum::signon::RevokeRequest& request) const;

 private:
  absl::StatusOr<std::shared_ptr<const Discovery>> Discover() const;
  // An empty `nonce` is not compared.
  absl::StatusOr<datum::signon::TokenResponse> Accept(const std::string& id_token,
                                                      const std::string& nonce) const;

  Issuer* const issuer_;
  const Verifier* const verifier_;
};

}  // namespace server::oidc
