// SPDX-License-Identifier: Apache-2.0
//
// member_health.h: what the probes (health.h) ask of this member.

#pragma once

#include "base/time.h"
#include "server/http/health.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"
#include "server/replica/start_tasks.h"

namespace server {

Versions VersionsOfMember();

// All must outlive the result.
HealthSources HealthOf(Replica* replica, const State* state, const base::Clock* clock,
                       const StartTasks* start_tasks, bool learner_serves);

// For gRPC's health service, which cannot wait for a read. An ordinary election does not count.
bool IsServing(const Gate& gate, const State& state, const StartTasks& start_tasks);

}  // namespace server
