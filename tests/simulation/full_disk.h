// SPDX-License-Identifier: Apache-2.0
//
// full_disk.h: checks that one full disk stops no cluster.
//
// First the disk of one voter is full. Its log must stop growing, no member may ask for the alarm,
// and writes must go on. Then so many others end that the quorum needs that voter. It must ask for
// the alarm, and take entries again, because deletes need a quorum too.

#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "tests/simulation/checker.h"
#include "tests/simulation/sim_node.h"
#include "tests/simulation/world.h"

namespace simulation {

// Plans 45 seconds. The first `voters` nodes vote, and are at least three.
void FillOneDisk(World* world, Checker* checker, const std::vector<std::unique_ptr<SimNode>>* nodes,
                 size_t voters);

}  // namespace simulation
