// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/single_sign_on.h"

#include <chrono>

#include "glog/logging.h"

namespace server::oidc {

void SingleSignOn::FollowStreams(MethodRegistry* registry) {
  if (!issuers().empty()) streams_.Follow(registry);
}

void SingleSignOn::Start(const State* state) {
  if (issuers().empty()) return;
  for (const auto& issuer : issuers()) issuer->Start();
  expiry_.Repeat("token expiry", [this, state, seconds_off = 0]() mutable {
    // A new member needs a moment to learn that authentication is on.
    constexpr int kWarningSeconds = 10;
    seconds_off = state->auth_enabled() ? 0 : seconds_off + 1;
    LOG_IF(WARNING, seconds_off == kWarningSeconds)
        << "single sign-on protects nothing cause=\"authentication is off; run datumctl auth "
           "enable\"";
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
