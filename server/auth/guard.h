// SPDX-License-Identifier: Apache-2.0
//
// guard.h: lets only callers with the right reach the handlers of a registry.
//
// It also waits for the state in which a client's token was issued, if this member does not have it
// yet. So a token is valid on all members at once. Likewise, it waits for a new key of an
// identity provider.
//
// A provisional token (tokens.h) waits until a quorum has confirmed the state, and must be valid in
// that state. Without a leader, only the methods for emergencies accept it.

#pragma once

#include "rpc/handler.h"
#include "server/auth/outside_tokens.h"
#include "server/methods/method_registry.h"
#include "server/replica/callers.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"

namespace server {

// Wraps all handlers. Call it after the last Add. All must outlive the transport.
void GuardMethods(const Gate* gate, const Callers* callers, const State* state,
                  MethodRegistry* registry, const OutsideTokens* outside = nullptr);

}  // namespace server
