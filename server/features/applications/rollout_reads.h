// SPDX-License-Identifier: Apache-2.0
//
// rollout_reads.h: the methods Progress (the state of a rollout) and Outcome (whether the
// applications have accepted a write) of the service Rollouts.
//
// Threads: any. Errors: those of ViewReads and of Survey.

#pragma once

#include "server/api/view_reads.h"
#include "server/features/applications/rollout_runner.h"
#include "server/methods/method_registry.h"

namespace server {

inline constexpr Method kProgressMethod = {
    .path = "/datum.policy.Rollouts/Progress",
    .routes = {"/datum/v1/rollout/progress"},
    .right = MethodRight::kUser,
    .keys = kNoKeys,
    .rate_limit = RateLimit::kAlways,
    .audited_fields = "id",
    // Clients poll it.
    .audited_by_default = false,
};

inline constexpr Method kOutcomeMethod = {
    .path = "/datum.policy.Rollouts/Outcome",
    .routes = {"/datum/v1/rollout/outcome"},
    .right = MethodRight::kUser,
    .keys = kNoKeys,
    .rate_limit = RateLimit::kAlways,
    .audited_fields = "revision",
    .audited_by_default = false,
};

class RolloutReads {
 public:
  // Adds the methods to `registry`. All must outlive this object.
  RolloutReads(const Survey::Parts& parts, const Gate* gate, const ViewReads* reads,
               const RolloutRunner* runner, MethodRegistry* registry);

  Survey& survey() { return survey_; }

 private:
  void AddProgress(const store::Caller& caller, const rpc::UnaryDone& done,
                   const absl::Status& status, const std::string& answer);

  const State& state_;
  Survey survey_;
};

}  // namespace server
