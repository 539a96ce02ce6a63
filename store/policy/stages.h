// SPDX-License-Identifier: Apache-2.0
//
// stages.h: the stages of a rollout, and those that policies ask for. These are pure functions.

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

// `wanted` with the times that the policies of the plan ask for, and with their stages if it has
// none.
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
