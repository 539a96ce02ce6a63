// SPDX-License-Identifier: Apache-2.0
//
// later_changes.h: finds the keys of a plan that somebody has changed again while --wait waited for
// the applications. An application may skip a revision, so its acceptance of a later revision says
// nothing about the plan's values.
//
// Threads: the main thread. Errors: as in client/client.h.

#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "client/ctl/configuration/plan.h"

namespace client {

// The error of a command whose write a restore has taken away. Its code is Aborted.
absl::Status Restored();

// Errors: Restored() if a planned key has the revision `written` but another value. A restored
// cluster has then used that revision again.
absl::Status CheckNotRestored(const Client& client, const Plan& plan, int64_t written);

// One page of the last changes of these keys up to `at`. If the history has none, `changes` is
// empty.
absl::StatusOr<datum::config::HistoryResponse> LastChangesOf(const Client& client,
                                                             const std::string& key,
                                                             const std::string& range_end,
                                                             int64_t at, int limit);

class LaterChanges {
 public:
  // Both must outlive this.
  LaterChanges(const Client* client, const Plan* plan) : client_(*client), plan_(*plan) {}

  // Call it before the wait, with the applications from before the write.
  void Begin(const datum::applications::ListResponse& listing);
  // Call this for each poll of a run that has nothing to write. An application that was not listed
  // before counts as one that had accepted nothing.
  void AddNewApplications(const datum::applications::ListResponse& polled);

  // `written` is 0 if the plan has no change. Errors: Aborted if a key has changed that the plan
  // has written, or whose state an application had not accepted yet. Also those of
  // CheckNotRestored.
  absl::Status CheckNotReplaced(int64_t written) const;

 private:
  // What the applications of a prefix had before the wait.
  struct Subscribers {
    int64_t least_accepted = INT64_MAX;
    // A member says that one of these applications may have missed the delete of some unnamed key.
    bool may_lack_delete = false;
  };

  void ReadDeletes();
  // True if some application may not have accepted the state of `key` that the plan has read.
  absl::StatusOr<bool> WasAwaited(const std::string& key, int64_t created_at) const;

  const Client& client_;
  const Plan& plan_;
  std::set<uint64_t> seen_ids_;
  std::map<std::string, Subscribers> subscribers_;
  // The last delete of a key before the plan, if ReadDeletes has found it.
  std::map<std::string, int64_t> deleted_at_;
};

}  // namespace client
