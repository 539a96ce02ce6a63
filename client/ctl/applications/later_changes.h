// SPDX-License-Identifier: Apache-2.0
//
// later_changes.h: finds the keys of a plan that somebody has changed again while --wait waited for
// the applications. An application may skip a revision, so its acceptance of a later revision says
// nothing about the plan's values.
//
// Threads: the main thread. Errors: as in client/client.h.

#pragma once

#include <cstdint>
#include <string>

#include "client/ctl/configuration/plan.h"

namespace client {

// The error of a command whose write a restore has taken away. Its code is Aborted.
absl::Status Restored();

// Errors: Restored() if a planned key has the revision `written` but another value. A restored
// cluster has then used that revision again.
absl::Status CheckNotRestored(const Client& client, const Plan& plan, int64_t written);

// The last change of these keys up to `at`. If the history has none, `changes` is empty.
absl::StatusOr<datum::config::HistoryResponse> LastChangesOf(const Client& client,
                                                             const std::string& key,
                                                             const std::string& range_end,
                                                             int64_t at);

// `written` is 0 if the plan has no change, and `before` has the applications from before the wait.
// Errors: Aborted if a key has changed that the plan has written, or whose state an application had
// not accepted yet. Also those of CheckNotRestored.
absl::Status CheckNotReplaced(const Client& client, const Plan& plan, int64_t written,
                              const datum::applications::ListResponse& before);

}  // namespace client
