// SPDX-License-Identifier: Apache-2.0
//
// later_changes.h: finds the keys of a plan that have changed during its wait. An application may
// skip a revision. That it has accepted a later one says nothing about the values in between.
//
// Threads: the main thread. Errors: as in client/client.h.

#pragma once

#include <cstdint>

#include "client/ctl/configuration/plan.h"
#include "proto/applications.pb.h"

namespace client {

// The error of a command whose write a restore has taken away. Its code is Aborted.
absl::Status Restored();

// Errors: Restored() if a key shows that another write has got the number `written`.
absl::Status CheckNotRestored(const Client& client, const Plan& plan, int64_t written);

// `written` is 0 if the plan has no change. `listing` is from before the wait, and has
// `may_lack_delete`. Errors: Aborted if a key has changed that the plan has written, or whose state
// an application had not accepted yet. Also those of CheckNotRestored.
absl::Status CheckNotReplaced(const Client& client, const Plan& plan, int64_t written,
                              const datum::applications::ListResponse& listing);

}  // namespace client
