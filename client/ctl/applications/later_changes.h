// SPDX-License-Identifier: Apache-2.0
//
// later_changes.h: finds the keys of a plan that have changed during its wait. An application may
// skip a revision. That it has accepted a later one says nothing about the values in between.
//
// Threads: the main thread. Errors: as in client/client.h.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/ctl/configuration/plan.h"

namespace client {

// The error of a command whose write a restore has taken away. Its code is Aborted.
absl::Status Restored();

// Errors: Restored() if a key shows that another write has got the number `written`.
absl::Status CheckNotRestored(const Client& client, const Plan& plan, int64_t written);

// The last change of these keys up to `at`. If the history has none, `changes` is empty.
absl::StatusOr<datum::config::HistoryResponse> LastChangeOf(const Client& client,
                                                            const std::string& key,
                                                            const std::string& range_end,
                                                            int64_t at);

// What an application had of a prefix before the wait.
struct Follower {
  std::string prefix;
  int64_t accepted = 0;
  // The hint of its member, which names no key.
  bool may_lack_delete = false;
};

// `written` is 0 if the plan has no change. Errors: Aborted if a key has changed that the plan has
// written, or whose state a follower had not accepted yet. Also those of CheckNotRestored.
absl::Status CheckNotReplaced(const Client& client, const Plan& plan, int64_t written,
                              const std::vector<Follower>& followers);

}  // namespace client
