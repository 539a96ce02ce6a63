// SPDX-License-Identifier: Apache-2.0
//
// stages.h: pure functions that parse the stages of a rollout ("2", "25%" or "zone=a"), and merge
// the stages that policies ask for.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "proto/etcd/rpc.pb.h"
#include "store/policy/policy_set.h"

namespace store {

using datum::policy::Strategy;

// For bake times and timeouts.
inline constexpr int64_t kRolloutTimeMaxMs = int64_t{24} * 3600 * 1000;
inline int64_t OrOneMinute(int64_t time_ms) { return time_ms > 0 ? time_ms : 60'000; }

struct Stage {
  enum Kind { kInvalid, kCount, kLabel, kShare };

  static Stage Of(const std::string& text);

  Kind kind = kInvalid;
  // A count, or percent.
  int number = 0;
};

// A strategy without stages passes. Errors: InvalidArgument.
absl::Status CheckStrategy(const Strategy& strategy);

// Returns `wanted` with at least the times that the plan's policies ask for. If `wanted` has no
// stages, it gets those of the policies.
Strategy StrategyFor(const etcdserverpb::TxnRequest& plan, const PolicySet& policies,
                     Strategy wanted = {});

// Errors: kStagesNeeded if `wanted` has stages that do not begin with those of the policies, or if
// no stages satisfy all policies.
absl::Status CheckStages(const etcdserverpb::TxnRequest& plan, const PolicySet& policies,
                         const Strategy& wanted);

inline constexpr char kOtherStagesNow[] = "a policy asks for other stages now";

// kStagesNeeded, with what to do instead.
absl::Status StagesNeeded(const Strategy& strategy);

}  // namespace store
