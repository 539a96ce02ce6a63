// SPDX-License-Identifier: Apache-2.0
//
// rollout.h: writes a plan, and with --wait follows it until the applications have judged it.
//
// Threads: the main thread.

#pragma once

#include <string>

#include "client/ctl/command.h"
#include "client/ctl/configuration/plan.h"

namespace client {

// Returns the exit code.
int RollOut(const Command& command, Plan* plan, const std::string& message, Asks asks);

}  // namespace client
