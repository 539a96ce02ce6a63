// SPDX-License-Identifier: Apache-2.0
//
// rules.h: decides what a start does next (docs/design/start.md). It is a pure function, so a dry
// run and the simulator ask the same code as the server.

#pragma once

#include "server/start/decision.h"
#include "server/start/facts.h"

namespace server::start {

Decision Decide(const Facts& facts);

// For an only voter whose data has turned out to be damaged when it was opened.
Decision RefusingDamage(const Facts& facts, const std::string& damage);

}  // namespace server::start
