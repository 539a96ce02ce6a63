// SPDX-License-Identifier: Apache-2.0
//
// stages.h: follows a rollout, and puts its state into words.
//
// Threads: the main thread.

#pragma once

#include <cstdint>
#include <ostream>
#include <string>

#include "client/ctl/command.h"

namespace client {

std::string TimeOfMs(int64_t time_ms);
std::string StateOfRollout(const datum::policy::Proposal& proposal);
std::string StageOfRollout(const datum::policy::Rollout& rollout);
// Says why the rollout waits, or how it bakes. Empty while there is nothing to say.
std::string ActivityOf(const datum::policy::ProgressResponse& shown);
std::string EndOfRollout(const datum::policy::ProgressResponse& shown);

absl::StatusOr<datum::policy::ProgressResponse> ReadProgress(const Client& client, int64_t id);

// Prints the progress of an open proposal, and returns the proposal when it is written. It keeps
// polling during outages, and aborts the rollout after --rollout-timeout.
// Errors: Aborted with the reason, if it has ended otherwise.
absl::StatusOr<datum::policy::Proposal> FollowProposal(const Command& command,
                                                       const datum::policy::Proposal& proposal);

// An older server would drop the fields for stages and waits without a word.
absl::Status CheckServerHasRollouts(const Client& client);

// Empty without stages.
std::string StagesOf(const datum::policy::Strategy& strategy);

// With JSON, stdout has only the result.
std::ostream& ProgressOutput(const Command& command);

}  // namespace client
