// SPDX-License-Identifier: Apache-2.0
//
// applications.h: asks the cluster who follows a prefix.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "client/client.h"

namespace client {

// Its name, user and address. The other gives a reason of its report, if the caller may see that.
// Both are safe for a terminal.
std::string Who(const datum::applications::Application& application);
std::string ReasonIn(const datum::applications::Application& application,
                     const std::string& reason);
std::string CountOfApplications(int count);
// True for the errors after which a poll goes on.
bool MayPass(const absl::Status& status);

// Repeats a call for 5 s while a limit refuses it. Earlier calls of the command, or the polls of
// another one, may have used up a limit of requests. A `call` with several needs a second's pause.
auto WhileBusy(absl::Duration pause, const auto& call) {
  for (absl::Duration left = absl::Seconds(5);; left -= pause) {
    auto result = call();
    if (left < pause || !absl::IsResourceExhausted(result.status())) return result;
    absl::SleepFor(pause);
  }
}

// The revisions are those of a ListRequest. Errors: as in client/client.h.
absl::StatusOr<datum::applications::ListResponse> ListApplications(const Client& client,
                                                                   const std::string& prefix,
                                                                   int64_t revision = 0,
                                                                   int64_t deletes_until = 0);

}  // namespace client
