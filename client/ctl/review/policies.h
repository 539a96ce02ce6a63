// SPDX-License-Identifier: Apache-2.0
//
// policies.h: asks the server what its policies say about a plan.
//
// Threads: the main thread.

#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/ctl/command.h"

namespace client {

// The error with which the policies would refuse the plan. It names each bad value on a line of its
// own. A server without policies refuses nothing.
absl::Status AskPolicies(const Command& command, const datum::config::ApplyRequest& plan);

// Adds the flags with which a later change of the plan's keys passes their policies.
void AddFlagsOfPolicies(const Command& command, const datum::config::ApplyRequest& plan,
                        std::vector<std::string>* flags);

}  // namespace client
