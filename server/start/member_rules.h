// SPDX-License-Identifier: Apache-2.0
//
// member_rules.h: decides whether the member in a data directory may serve. These are pure
// functions.

#pragma once

#include <optional>
#include <string>

#include "server/start/decision.h"
#include "server/start/facts.h"

namespace server::start {

// Requires: the directory has a member.
Decision DecideMember(const Facts& facts);

// The rules that a running member checks again and again. Returns nothing if the member may go on.
// Requires: facts.answers and facts.unnoted are fetched.
std::optional<Decision> Reconsider(const Facts& facts);

// True if the flags let this member join again by itself.
bool MayRejoin(const Config& flags);

// Sets the data aside. The directory then joins `cluster`, and never founds one.
Decision Rejoining(const Facts& facts, const IntroduceResponse& cluster, std::string label,
                   std::string why);

// A member that needs no votes first gives other members time to call, because a lost or older disk
// may have made it forget them. Returns nothing when that time has passed.
std::optional<Decision> ListenBeforeServingAlone(const Facts& facts);

}  // namespace server::start
