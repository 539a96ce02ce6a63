// SPDX-License-Identifier: Apache-2.0
//
// send_away.h: the step of a call at which a member that is behind sends its client elsewhere.
//
// Such a member has just started, has lost its state, or has a full disk. The other members may be
// healthy, and a client that knows them must not wait for this one.

#pragma once

#include "server/methods/method_registry.h"
#include "server/replica/callers.h"
#include "server/replica/gate.h"

namespace server {

// `gate` and `callers` must outlive the handlers.
void SendAwayWhileBehind(const Gate* gate, const Callers* callers, MethodRegistry* registry);

}  // namespace server
