// SPDX-License-Identifier: Apache-2.0
//
// waiting.h: writes a plan, and with --wait follows it until the applications have judged it.
//
// Threads: the main thread.

#pragma once

#include <cstdint>
#include <string>

#include "client/ctl/command.h"
#include "client/ctl/configuration/plan.h"

namespace client {

// Returns the exit code.
int WriteAndWait(const Command& command, Plan* plan, const std::string& message, Asks asks);

// With --wait, follows a proposal through its review and its stages, and then calls AwaitVerdict.
absl::Status AwaitProposal(const Command& command, datum::policy::Proposal proposal);

// Prints what the cluster's wait for this revision has found. OK if the applications have accepted.
absl::Status AwaitVerdict(const Command& command, int64_t revision);

}  // namespace client
