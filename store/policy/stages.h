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

// `wanted` with all that the policies of the plan ask for. Their stages replace those of `wanted`,
// unless these begin with them.
Strategy StrategyFor(const etcdserverpb::TxnRequest& plan, const PolicySet& policies,
                     Strategy wanted = {});

// kStagesNeeded, with what to do instead.
absl::Status StagesNeeded(const Strategy& strategy);

}  // namespace store
