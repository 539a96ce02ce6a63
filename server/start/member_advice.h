// SPDX-License-Identifier: Apache-2.0
//
// member_advice.h: the messages of a member with data that waits, refuses to start, or runs without
// a leader. These are pure functions.

#pragma once

#include <optional>
#include <string>

#include "server/start/decision.h"
#include "server/start/facts.h"
#include "server/start/sides.h"

namespace server::start {

Decision WaitingForChoice(const Facts& facts, const Sides& sides, const std::string& cause);
// An only voter, whose cluster has gone on without this copy of its directory.
Decision WaitingAsOlderCopy(const Facts& facts, const Side& own);
Decision WaitingForSilentRival(const Facts& facts);
Decision WaitingBesideOriginal(const Facts& facts);
Decision RefusingRemoved(const Facts& facts, const Side& own);
Decision RefusingOtherName(const Facts& facts);

// Nothing if the running member needs no operator, or the log of another member says what to do.
std::optional<Decision> AdviseRunning(const Facts& facts);

}  // namespace server::start
