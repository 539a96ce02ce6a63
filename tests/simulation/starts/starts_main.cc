// SPDX-License-Identifier: Apache-2.0
//
// Runs generated sequences of an operator (tests/simulation/README.md). Exits with 1 if one
// breaks a rule, or if no sequence finds a planted fault.

#include <cstdint>
#include <iostream>
#include <map>
#include <string>

#include "base/canary.h"
#include "gflags/gflags.h"
#include "tests/simulation/starts/advice.h"
#include "tests/simulation/starts/operator.h"

DEFINE_uint64(seeds, 1000, "the number of sequences");
DEFINE_uint64(first_seed, 1, "the first one");
DEFINE_uint64(seed, 0, "runs only this sequence, and prints its timeline");
DEFINE_string(canary, "",
              "plants this fault. 'all' plants each in turn, until a sequence finds it");

namespace server::start::simulation {
namespace {

// Each was a fault of release 0.3.
constexpr const char* kCanaries[] = {
    "any-restore-evicts",     "consent-forgotten",          "room-not-checked",
    "typo-passes-rollout",    "histories-by-cluster-id",    "force-flag-stays-armed",
    "old-flags-undo-runbook", "first-member-founds-again",  "rivals-both-serve",
    "bump-from-the-source",   "restored-alone-takes-writes"};

using Counts = std::map<std::string, uint64_t>;

// Returns the rule that was broken, or nothing.
std::string RunSeed(uint64_t seed, Counts* counts) {
  World world(seed, /*prints=*/FLAGS_seed != 0);
  Site site(&world);
  Operate(&site);
  if (world.violation.empty()) FollowAdvice(&site);
  for (const auto& [kind, count] : world.counts) (*counts)[kind] += count;
  return world.violation;
}

bool FindsCanary(const char* name) {
  Counts ignored;
  for (uint64_t seed = FLAGS_first_seed; seed < FLAGS_first_seed + FLAGS_seeds; ++seed) {
    base::PlantedCanary() = name;
    const std::string violation = RunSeed(seed, &ignored);
    base::PlantedCanary().clear();
    if (violation.empty() || !RunSeed(seed, &ignored).empty()) continue;
    std::cout << name << ": seed " << seed << ": " << violation << "\n";
    return true;
  }
  std::cout << name << ": NOT FOUND\n";
  return false;
}

uint64_t CountFailures() {
  uint64_t failures = 0;
  if (FLAGS_canary == "all") {
    for (const char* name : kCanaries) failures += FindsCanary(name) ? 0 : 1;
    return failures;
  }
  base::PlantedCanary() = FLAGS_canary;
  Counts counts;
  if (FLAGS_seed != 0) return RunSeed(FLAGS_seed, &counts).empty() ? 0 : 1;
  for (uint64_t seed = FLAGS_first_seed; seed < FLAGS_first_seed + FLAGS_seeds; ++seed) {
    const std::string violation = RunSeed(seed, &counts);
    if (violation.empty()) continue;
    ++failures;
    std::cout << "seed " << seed << ": " << violation << "\n";
  }
  for (const auto& [kind, count] : counts) std::cout << count << "\t" << kind << "\n";
  std::cout << FLAGS_seeds << " sequences, " << failures << " with a broken rule\n";
  return failures;
}

}  // namespace
}  // namespace server::start::simulation

int main(int argc, char** argv) {
  gflags::ParseCommandLineFlags(&argc, &argv, /*remove_flags=*/true);
  return server::start::simulation::CountFailures() == 0 ? 0 : 1;
}
