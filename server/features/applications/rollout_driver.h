// SPDX-License-Identifier: Apache-2.0
//
// rollout_driver.h: decides the next step of one rollout from the applications that the members
// list. Each stage fills its seats with canaries, which try the change, and passes when they have
// been healthy for the bake time (docs/design/rollouts.md). The driver has no threads, clock, disk
// or network. All lasting state is in the proposal's record, so a new leader begins with a new
// driver.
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
  // If all keys of a change are new: the stored keys beside or above them. A reader of those shows
  // that the fleet is online. Without any, the folders are new, and have no fleet yet.
  using Neighbours = std::optional<std::vector<std::string>>;

  // A gap between two listings counts at most this long, because nobody has watched the canaries.
  static constexpr base::Duration kGapMax = std::chrono::seconds(1);
  // For each seat of a stage. One is for a deployment, and one for an instance that it stops next.
  static constexpr int kHandoversMax = 2;

  explicit RolloutDriver(std::vector<std::string> keys, const Neighbours& neighbours = {})
      : audience_(std::move(keys)),
        neighbours_(neighbours.value_or(std::vector<std::string>())),
        is_in_new_folders_(neighbours.has_value() && neighbours->empty()) {}

  // Call this after an election or a lost quorum, when applications may be changing members.
  void NoteFault() { fault_at_ = now_; }
  // Returns the step to publish, if any. A later call repeats a step that was lost. Without
  // `has_seats`, the cluster's format lets no seat change after its stage has begun.
  // Requires: a quorum has confirmed the leader for this listing, `elapsed` after the last one.
  std::optional<Step> Decide(const store::ProposalRecord& record, const store::Canaries& taken,
                             const datum::applications::ListResponse& listing,
                             base::Duration elapsed, bool has_seats = true);
  const datum::policy::Progress& progress() const { return progress_; }

 private:
  // What one listing says about this rollout, and the step that follows from it.
  struct Round;
  struct Liveness {
    base::Duration seated_at;
    base::Duration listed_at;
    // When `tried_ms` has last changed.
    base::Duration heard_at;
    int64_t tried_ms = 0;
  };
  // Why the rollout waits, as Progress.waits_for and Progress.waiting. Empty if it does not.
  using Wait = std::pair<std::string, std::string>;

  void ReadListing(const datum::applications::ListResponse& listing, Round* round);
  void CheckCanaries(Round* round);
  void CheckSeats(Round* round) const;
  Wait Choose(Round* round) const;
  void Reseat(Round* round) const;
  void Grow(Round* round) const;
  Wait Bake(base::Duration elapsed, Round* round);
  Wait AwaitFleet(const Round& round) const;

  const Audience audience_;
  const Audience neighbours_;
  const bool is_in_new_folders_;
  // The driver's own clock: the sum of the gaps between listings, each cut to kGapMax.
  base::Duration now_{};
  base::Duration fault_at_ = -common::Verdicts::kTimeToReturn;
  std::optional<std::set<uint64_t>> silent_members_;
  std::map<uint64_t, Liveness> liveness_;
  // The stage that bakes, and the number of its seats.
  std::pair<int, int> stage_ = {-1, 0};
  base::Duration baked_{};
  // When the stage has last baked, and when it had first baked long enough.
  base::Duration baked_at_ = base::Duration::min();
  std::optional<base::Duration> done_at_;
  datum::policy::Progress progress_;
};

}  // namespace server
