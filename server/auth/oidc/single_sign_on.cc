// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/single_sign_on.h"

#include <chrono>

namespace server::oidc {

void SingleSignOn::FollowStreams(MethodRegistry* registry) {
  if (!issuers().empty()) streams_.Follow(registry);
}

void SingleSignOn::Start(const State* state) {
  if (issuers().empty()) return;
  for (const auto& issuer : issuers()) issuer->Start();
  expiry_.Repeat("token expiry", [this, state] {
    streams_.EndInvalid(state->auth_enabled());
    return std::chrono::seconds(1);
  });
}

void SingleSignOn::Stop() {
  expiry_.Stop();
  expiry_.Join();
  for (const auto& issuer : issuers()) issuer->Stop();
  service_.Stop();
}

}  // namespace server::oidc
