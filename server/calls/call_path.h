// SPDX-License-Identifier: Apache-2.0
//
// call_path.h: the steps that each call of a client passes on its way to the handler, whatever
// protocol it arrives by. A step knows a method only by its declaration (server/methods/method.h).

#pragma once

#include "server/audit/audit_trail.h"
#include "server/auth/guard.h"
#include "server/auth/oidc/single_sign_on.h"
#include "server/calls/long_work.h"
#include "server/limits/request_limits.h"
#include "server/methods/method_registry.h"
#include "server/metrics/call_metrics.h"

namespace server {

// All must outlive the transport.
struct CallSteps {
  CallMetrics* metrics = nullptr;
  LongWork* long_work = nullptr;
  // Null without --audit-log.
  const AuditTrail* audit = nullptr;
  const Gate* gate = nullptr;
  const Callers* callers = nullptr;
  const State* state = nullptr;
  RequestLimits* limits = nullptr;
  bool has_root_password_file = false;
  // May be null.
  oidc::SingleSignOn* sign_on = nullptr;
};

// Puts the steps in front of all handlers. No method may be added afterwards.
void BuildCallPath(const CallSteps& steps, MethodRegistry* registry);

}  // namespace server
