// SPDX-License-Identifier: Apache-2.0
//
// joining_rules.h: decides whether an empty data directory founds a cluster, joins one, or waits.
// It is a pure function. server/members/introduction.h has the rules that keep Raft safe.

#pragma once

#include "server/start/decision.h"
#include "server/start/facts.h"

namespace server::start {

Decision DecideJoining(const Facts& facts);

}  // namespace server::start
