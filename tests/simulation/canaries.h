// SPDX-License-Identifier: Apache-2.0
//
// canaries.h: the bugs that can be planted (base/canary.h). Each of them has occurred in a Raft
// system. A simulator that does not find them proves nothing.

#pragma once

#include <span>
#include <string>

#include "tests/simulation/runner.h"

namespace simulation {

struct Canary {
  const char* name;
  // The kind of bug in tests/simulation/raft-pitfalls.md, and what the bug does.
  const char* row;
  const char* sentence;
};

std::span<const Canary> AllCanaries();
// Null if there is none of that name.
const Canary* FindCanary(const std::string& name);

// Plants the bug of this name, all bugs ("all"), or those that are found soonest ("quick"), one
// after the other. Runs at most options.seeds seeds for each, and prints what the checkers have
// found. Writes the results to the file `table`, unless that is empty. Returns 0 if all were found.
int FindCanaries(const std::string& name, const RunnerOptions& options, const std::string& table);

}  // namespace simulation
