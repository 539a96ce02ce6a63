// SPDX-License-Identifier: Apache-2.0
//
// required_auth.h: the calls that a member with --root-password-file refuses.
//
// Threads: any. The arguments must outlive the registry's transport.

#pragma once

#include "absl/status/status.h"
#include "server/methods/method_registry.h"
#include "server/replica/replica.h"

namespace server {

// Unavailable while authentication is off, so that clients try again.
absl::Status CheckAuthIsOn(const Replica& replica, const State& state);

// Puts that check in front of all methods but gRPC's own, which tell nothing about the state.
void RefuseWhileAuthIsOff(const Replica* replica, const State* state, MethodRegistry* registry);

// Refuses to turn authentication off, and to change root's password. The member would undo both,
// the second only at its next start.
void RefuseToOverruleFile(MethodRegistry* registry);

}  // namespace server
