// SPDX-License-Identifier: Apache-2.0
//
// rollout_moves.h: pure functions that change the record of a running rollout: they fill seats,
// end a stage, pause and resume. review.h decides who may do so, and ends a rollout.

#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "proto/policy_records.pb.h"
#include "store/policy/policy_state.h"

namespace store {

// The limit for all rollouts together.
inline constexpr size_t kCanariesMax = 20'000;

// The lowest id that an application of the same process can have.
uint64_t ProcessOf(uint64_t application);

// The canaries of all rollouts. An id belongs to the user who has reported it, and a canary without
// a user to anybody.
class Canaries {
 public:
  Canaries() = default;
  explicit Canaries(const PolicyState& state);

  // The rollout of this application, or of any application of its process. 0 if there is none.
  int64_t RolloutOf(uint64_t id, const std::string& user) const { return Find(id, id, user); }
  int64_t RolloutOfProcess(uint64_t id, const std::string& user) const;
  size_t size() const { return rollouts_.size(); }

 private:
  int64_t Find(uint64_t first, uint64_t last, const std::string& user) const;

  std::map<std::pair<uint64_t, std::string>, int64_t> rollouts_;
};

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
