// SPDX-License-Identifier: Apache-2.0
//
// single_sign_on.h: assembles the parts of this folder. Without issuers, it starts no thread and
// adds nothing to a call.
//
// Threads: its functions from the thread that starts and stops the server.

#pragma once

#include <functional>
#include <utility>

#include "base/worker.h"
#include "server/auth/oidc/sign_on_service.h"
#include "server/auth/oidc/stream_expiry.h"
#include "server/auth/oidc/verifier.h"
#include "server/replica/replica.h"

namespace server::oidc {

class SingleSignOn {
 public:
  SingleSignOn(const Settings& settings, const std::string& folder,
               std::function<int64_t()> unix_seconds)
      : verifier_(settings, folder, std::move(unix_seconds)) {}
  ~SingleSignOn() { Stop(); }

  // Null without issuers.
  const OutsideTokens* tokens() const { return issuers().empty() ? nullptr : &verifier_; }
  // Threads: any.
  const std::vector<std::unique_ptr<Issuer>>& issuers() const { return verifier_.issuers(); }

  void Register(const Callers* callers, const State* state, MethodRegistry* registry) {
    service_.Register(callers, state, registry);
  }
  // Call it after the last method was added.
  void FollowStreams(MethodRegistry* registry);

  // Does not wait for the issuers. `state` must live until Stop.
  void Start(const State* state);
  void Stop();

 private:
  Verifier verifier_;
  SignOnService service_{&verifier_};
  StreamExpiry streams_{&verifier_};
  base::Worker expiry_;
};

}  // namespace server::oidc
