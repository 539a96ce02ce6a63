// SPDX-License-Identifier: Apache-2.0
//
// operator.h: a generated operator, who does the manual's jobs and makes mistakes.

#pragma once

#include "tests/simulation/starts/site.h"

namespace server::start::simulation {

// Installs the cluster, and takes random steps.
void Operate(Site* site);

}  // namespace server::start::simulation
