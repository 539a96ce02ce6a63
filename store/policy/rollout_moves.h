// SPDX-License-Identifier: Apache-2.0
//
// rollout_moves.h: pure functions that change the record of a running rollout: they add canaries,
// end a stage, pause and resume. review.h decides who may do so, and ends a rollout.

#pragma once

#include <cstdint>
#include <map>

#include "proto/policy_records.pb.h"
#include "store/policy/policy_state.h"

namespace store {

// The limit for all rollouts together.
inline constexpr size_t kCanariesMax = 20'000;

// Maps the id of each canary to the id of its rollout.
using Canaries = std::map<uint64_t, int64_t>;
Canaries CanariesOf(const PolicyState& state);

// The lowest id that an application of the same process can have.
uint64_t ProcessOf(uint64_t application);
// 0 if the process of the application is in no rollout.
int64_t RolloutOfProcess(const Canaries& canaries, uint64_t application);

inline bool HasPassedAll(const datum::policy::Rollout& rollout) {
  return rollout.stage() >= rollout.strategy().stages_size();
}
inline bool HasChosen(const datum::policy::Rollout& rollout) {
  return rollout.sizes_size() > rollout.stage();
}

// A step that does not fit the record changes nothing. Returns true if the plan is to be written.
bool TakeStep(const datum::policy::RolloutStep& step, const Canaries& taken,
              ProposalRecord* record);
// For PAUSE, RESUME and PROMOTE.
void TakeSteer(const datum::policy::SteerRequest& request, ProposalRecord* record);
// Resets and pauses a rollout that has begun in another incarnation, as before a restore.
void HaltIfRestored(uint64_t parent, ProposalRecord* record);

}  // namespace store
