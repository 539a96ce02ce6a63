// SPDX-License-Identifier: Apache-2.0
//
// rollout_driver.h: decides the next step of one rollout from the applications that the members
// list. Each stage chooses canaries, which try the change, and passes when they have been healthy
// for the bake time (docs/design/rollouts.md). The driver has no threads, clock, disk or network.
// All lasting state is in the proposal's record, so a new leader begins with a new driver.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "common/verdicts.h"
#include "server/features/applications/audience.h"
#include "store/policy/rollout_moves.h"

namespace server {

class RolloutDriver {
 public:
  using Step = datum::policy::RolloutStep;

  // A gap between two listings counts at most this long, because nobody has watched the canaries.
  static constexpr base::Duration kGapMax = std::chrono::seconds(1);

  explicit RolloutDriver(std::vector<std::string> keys) : audience_(std::move(keys)) {}

  // Call this after an election or a lost quorum, when applications may be changing members.
  void NoteFault() { fault_at_ = now_; }
  // Returns the step to publish, if any. A later call repeats a step that was lost.
  // Requires: a quorum has confirmed the leader for this listing, `elapsed` after the last one.
  std::optional<Step> Decide(const store::ProposalRecord& record, const store::Canaries& taken,
                             const datum::applications::ListResponse& listing,
                             base::Duration elapsed);
  const datum::policy::Progress& progress() const { return progress_; }

 private:
  // What one listing says about this rollout.
  struct Observation;
  struct Liveness {
    base::Duration listed_at;
    // When `tried_ms` has last changed.
    base::Duration heard_at;
    int64_t tried_ms = 0;
  };

  void ReadListing(const datum::applications::ListResponse& listing, Observation* seen);
  // Each of the next three may set the move of `step`.
  void CheckCanaries(Observation* seen, Step* step);
  // Both return why the rollout waits, or "".
  std::string Choose(const Observation& seen, const store::Canaries& taken, Step* step) const;
  std::string Bake(const Observation& seen, base::Duration elapsed, Step* step);

  const Audience audience_;
  // The driver's own clock: the sum of the gaps between listings, each cut to kGapMax.
  base::Duration now_{};
  base::Duration fault_at_ = -common::Verdicts::kTimeToReturn;
  std::optional<std::set<uint64_t>> silent_members_;
  std::map<uint64_t, Liveness> liveness_;
  int stage_ = -1;
  base::Duration baked_{};
  // When the stage has last baked, and when it had first baked long enough.
  base::Duration baked_at_ = base::Duration::min();
  std::optional<base::Duration> done_at_;
  datum::policy::Progress progress_;
};

}  // namespace server
