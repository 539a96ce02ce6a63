// SPDX-License-Identifier: Apache-2.0
//
// agreement.h: the steps by which the listed members agree on a restore. These are pure functions.
//
// It is a two-phase commit. The member with the best source stages the new data beside its old
// data. The others record their consent. One rename in that member's directory then decides.

#pragma once

#include <string>
#include <vector>

#include "server/start/cluster_views.h"
#include "server/start/decision.h"
#include "server/start/facts.h"

namespace server::start {

// Requires: facts.source is fetched.
Decision DecideAgreement(const Facts& facts, const Answers& answers, const Card& self,
                         const ClusterViews& views);

// The answer of the member `name`. Null if it has not answered at one of `urls`.
const IntroduceResponse* AnswerOf(const std::string& name, const std::vector<std::string>& urls,
                                  const Answers& answers);

bool HasConsented(const Facts& facts, const std::string& restore_id);

// True for the first listed member, whose pod a StatefulSet restarts last. That pod stays unready
// while it waits, so Helm does not report success too early.
bool IsRestartedLast(const Facts& facts);

}  // namespace server::start
