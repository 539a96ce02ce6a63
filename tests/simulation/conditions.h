// SPDX-License-Identifier: Apache-2.0
//
// conditions.h: slow disks and links that last for a whole run, and the progress that a cluster
// must still make on them.

#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"
#include "tests/simulation/checker.h"
#include "tests/simulation/sim_node.h"
#include "tests/simulation/world.h"

namespace simulation {

struct Conditions {
  // A link is as slow as its slower end.
  struct Host {
    base::Duration sync{};
    base::Duration round_trip{};
    int64_t bytes_per_second = 0;
  };

  static Conditions Draw(uint64_t seed);

  // What the slowest disk and link need for one step of the protocol.
  base::Duration Step() const;
  // Long enough for the elections at the start and after a kill, and for the checks between them.
  base::Duration RunLength() const;
  std::string Describe() const;

  std::vector<Host> hosts;
  // A writer sends one such value in each eight steps. 0: none.
  int64_t large_bytes = 0;
};

// Reads and writes, kills the leader in the middle of the run, and checks commits and terms.
class ProgressChecker {
 public:
  // The arguments must outlive this object.
  ProgressChecker(const Conditions* conditions, World* world, Checker* checker,
                  const std::vector<std::unique_ptr<SimNode>>* nodes);

  // Repeats itself until Conditions::RunLength has passed.
  void Turn();

 private:
  void ReadAndWrite(int64_t bytes);
  void Check(raft::Term term);

  const Conditions& conditions_;
  World& world_;
  Checker& checker_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  const base::Duration step_;
  const base::TimePoint end_;
  base::TimePoint kill_at_;
  // The start of the run, and later the kill.
  base::TimePoint disturbed_at_;
  base::TimePoint acknowledged_at_;
  base::TimePoint read_at_ = acknowledged_at_;
  base::TimePoint large_due_;
  raft::Term settled_term_;
};

}  // namespace simulation
