// SPDX-License-Identifier: Apache-2.0
//
// runner.h: runs seeds in child processes. A failed CHECK in the product then ends only one run,
// and is reported like any other violation.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "tests/simulation/simulation.h"

namespace simulation {

struct Totals {
  uint64_t seeds = 0;
  uint64_t events = 0;
  uint64_t committed = 0;
  uint64_t acknowledged = 0;
  uint64_t reads = 0;
  uint64_t terms_led = 0;
  uint64_t seconds = 0;                       // simulated
  std::map<uint64_t, uint64_t> trace_hashes;  // by seed
};

struct Failure {
  uint64_t seed = 0;  // 0: none
  std::string what;
};

struct RunnerOptions {
  uint64_t first_seed = 1;
  uint64_t seeds = 100;
  uint64_t jobs = 2;
  base::Duration length = std::chrono::seconds(60);
  bool elections = false;
  bool leases = false;
  bool full_disk = false;
  bool slow = false;
  // Also prints the output of the product's own checks to standard error.
  bool verbose = true;
};

// Returns the failure with the lowest seed. Each child stops at its first failure.
Failure RunSeeds(const RunnerOptions& options, Totals* totals);

// Does one run in a child process. Returns what is wrong, or nothing.
std::string RunApart(const RunOptions& options);

// Removes faults from a failing run as long as it still fails (delta debugging). Reports its
// progress to `progress`, line by line.
std::vector<Fault> ShrinkFaults(const RunOptions& options,
                                const std::function<void(const std::string&)>& progress);

}  // namespace simulation
