// SPDX-License-Identifier: Apache-2.0
//
// sign_on_service.h: the handlers of datum.signon.SignOn.
//
// Threads: any. Calls wait for the provider on threads of this service.

#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "base/thread_pool.h"
#include "server/auth/oidc/login_flows.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"

namespace server::oidc {

class SignOnService {
 public:
  // `verifier` must outlive this object.
  explicit SignOnService(const Verifier* verifier);

  // All must outlive the calls.
  void Register(const Callers* callers, const State* state, MethodRegistry* registry);
  // Returns when all calls have ended. Stop the issuers first.
  void Stop();

 private:
  template <typename Request, typename Response>
  rpc::UnaryHandler HandlerOf(absl::StatusOr<Response> (LoginFlows::*step)(const Request&) const);
  // False if too many calls wait, in all or from the address of `peer`.
  bool Post(const std::string& peer, std::function<void()> job);

  const Verifier* const verifier_;
  // Empty, like threads_, if no issuer has a client id.
  std::optional<LoginFlows> flows_;
  std::mutex mutex_;
  // Guarded by mutex_.
  std::map<std::string, int> calls_by_address_;
  std::optional<base::ThreadPool> threads_;
};

}  // namespace server::oidc
