// SPDX-License-Identifier: Apache-2.0
//
// agreement.h: the steps by which the listed members agree on a restore. These are pure functions.
//
// It is a two-phase commit. The member with the best source stages the new data beside its old
// data. The others record their consent. One rename in that member's directory then decides.

#pragma once

#include <string>
#include <vector>

#include "server/start/decision.h"
#include "server/start/facts.h"
#include "server/start/sides.h"

namespace server::start {

// Requires: the member has looked for its source.
Decision DecideAgreement(const Facts& facts, const Answers& answers, const Card& self,
                         const Sides& sides);

// Null if that member has not answered at one of these URLs.
const IntroduceResponse* AnswerOf(const std::string& name, const std::vector<std::string>& urls,
                                  const Answers& answers);

bool HasConsented(const Facts& facts, const std::string& restore_id);

// A StatefulSet restarts its first pod last. While that is not ready, no rollout looks complete.
bool IsRestartedLast(const Facts& facts);

}  // namespace server::start
