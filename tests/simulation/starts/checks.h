// SPDX-License-Identifier: Apache-2.0
//
// checks.h: the rules of docs/design/start.md, judged by the truth. Each function is called just
// before the step that it names.

#pragma once

#include "tests/simulation/starts/world.h"

namespace server::start::simulation {

// True if `one` takes writes, reaches `other`, and has a member with its name at its address.
bool ServesAndExpects(const Machine& one, const Machine& other);

void CheckSetAside(World* world, const Machine& machine);
// Also notes who has consented.
void CheckCommit(World* world, Machine* machine, uint64_t attempt, const Log& restored);
void CheckForce(World* world, const Machine& machine);
void CheckFounding(World* world, const Machine& machine, const Identity& identity);
void CheckOpen(World* world, const Machine& machine);
// `old` is a log that `machine` deletes or overwrites, because it has `log`.
void CheckDeletion(World* world, const Machine& machine, const Log& log, const Log& old);
void CheckWrite(World* world, const Machine& machine);
// When nothing changes any more.
void CheckOneCluster(World* world);

}  // namespace server::start::simulation
