// SPDX-License-Identifier: Apache-2.0
//
// advice.h: an operator who only does what the logs say.

#pragma once

#include "tests/simulation/starts/site.h"

namespace server::start::simulation {

// Ends the partition, starts the voters, and follows their advice. That must end in one serving
// cluster, with the data that `datumctl inspect` calls the newest.
void FollowAdvice(Site* site);

}  // namespace server::start::simulation
