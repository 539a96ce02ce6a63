// SPDX-License-Identifier: Apache-2.0

#include "server/calls/call_path.h"

#include <string>
#include <utility>

#include "server/auth/root_password/required_auth.h"
#include "server/calls/decoded_memory.h"
#include "server/calls/send_away.h"

namespace server {

// Each step wraps the handlers, so a call passes the last one first.
void BuildCallPath(const CallSteps& steps, MethodRegistry* registry) {
  // The guard checks rights. Limits come after it, so that they count only calls of a known user.
  steps.limits->Guard(registry);
  if (steps.has_root_password_file) {
    RefuseToOverruleFile(registry);
    // On both sides of the guard, because it may wait for a newer state.
    RefuseWhileAuthIsOff(&steps.gate->replica(), steps.state, registry);
  }
  // Behind the guard, which waits for the key of a token.
  if (steps.sign_on != nullptr) steps.sign_on->FollowStreams(registry);
  GuardMethods(steps.gate, steps.callers, steps.state, registry,
               steps.sign_on != nullptr ? steps.sign_on->tokens() : nullptr);
  if (steps.has_root_password_file) {
    RefuseWhileAuthIsOff(&steps.gate->replica(), steps.state, registry);
  }
  // In front of the guard, so that refused calls are logged too.
  if (steps.audit != nullptr) steps.audit->Follow(registry);
  // In front of the audit log, because the call is repeated elsewhere.
  SendAwayWhileBehind(steps.gate, steps.callers, registry);
  // In front of all that decodes a request.
  registry->Wrap([&](const Method& method, MethodRegistry::Handler handler) {
    return steps.long_work->TakeLargeRequests(
        ClaimDecodedRequests(std::string(method.path), std::move(handler)));
  });
  steps.metrics->Measure(registry);
}

}  // namespace server
