// SPDX-License-Identifier: Apache-2.0
//
// members.h: runs the processes of the world: the real starter, and a model of a running member
// around the real rules for introductions and rivals.

#pragma once

#include <functional>

#include "tests/simulation/starts/world.h"

namespace server::start::simulation {

// `change` may be empty.
Entry NextEntry(const Log& log, const std::function<void(Membership*)>& change);
// Requires: `leader` leads.
void Commit(World* world, Machine* leader, Entry entry);
// It does nothing if that would cost the quorum.
void RemoveUnlisted(World* world, const Config& flags);

IntroduceResponse AnswerOfRunning(World* world, Machine* machine, const IntroduceRequest& request);

bool IsReady(const Machine& machine);
// Through each cluster that takes writes.
void Write(World* world);

void Start(World* world, Machine* machine, const Config& flags);
void Stop(World* world, Machine* machine);
// After a change of the network.
void Elect(World* world);

// Each process takes a step, in a random order.
void RunRound(World* world);
// Runs rounds until nothing changes.
void Settle(World* world);

}  // namespace server::start::simulation
