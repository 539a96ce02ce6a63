// SPDX-License-Identifier: Apache-2.0
//
// restore_rules.h: decides whether --restore-id acts, and what becomes of a member's consent. It is
// a pure function. agreement.h has the steps of a restore that acts.

#pragma once

#include <optional>

#include "server/start/decision.h"
#include "server/start/facts.h"

namespace server::start {

// Nothing if no restore concerns this start.
std::optional<Decision> DecideRestore(const Facts& facts);

}  // namespace server::start
