// SPDX-License-Identifier: Apache-2.0
//
// rollout_driver.h: decides the next step of one rollout from what the members list
// (docs/design/rollouts.md). It is a state machine without threads, clock, disk or network. All
// that must outlast it is in the record, so a new leader begins with a new driver.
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

  // Nobody has seen what happened in the rest of a longer gap, so it does not count.
  static constexpr base::Duration kGapMax = std::chrono::seconds(1);

  explicit RolloutDriver(std::vector<std::string> keys) : audience_(std::move(keys)) {}

  // The cluster had no quorum or another leader, so applications may be on the move.
  void NoteFault() { fault_at_ = now_; }
  // Requires: a quorum has confirmed the leader for this listing, `elapsed` after the last one.
  // A step that is lost comes again.
  std::optional<Step> Look(const store::ProposalRecord& record, const store::Canaries& taken,
                           const datum::applications::ListResponse& listing,
                           base::Duration elapsed);
  const datum::policy::Progress& progress() const { return progress_; }

 private:
  // One listing, sorted out.
  struct Scene;
  struct Signs {
    base::Duration listed_at;
    // When `tried_ms` has last changed.
    base::Duration heard_at;
    int64_t tried_ms = 0;
  };

  void SortOut(const datum::applications::ListResponse& listing, Scene* scene);
  // Each of these three may give `step` a move.
  void CallRoll(Scene* scene, Step* step);
  // Both return why the rollout waits.
  std::string Choose(const Scene& scene, const store::Canaries& taken, Step* step) const;
  std::string Bake(const Scene& scene, base::Duration elapsed, Step* step);

  const Audience audience_;
  // The driver's times are sums of the gaps that count.
  base::Duration now_{};
  base::Duration fault_at_ = -common::Verdicts::kTimeToReturn;
  std::optional<std::set<uint64_t>> silent_members_;
  std::map<uint64_t, Signs> signs_;
  int stage_ = -1;
  base::Duration baked_{};
  // The last look at which the stage has baked, and the first at which it had baked enough.
  base::Duration baked_at_ = base::Duration::min();
  std::optional<base::Duration> done_at_;
  datum::policy::Progress progress_;
};

}  // namespace server
