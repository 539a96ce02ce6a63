// SPDX-License-Identifier: Apache-2.0
//
// applications.h: asks the cluster which applications follow a prefix, and describes them.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/client.h"

namespace client {

// Who returns the name, user and address. ReasonIn returns `reason`, or a note that the caller may
// not see it. Both texts are safe for a terminal.
std::string Who(const datum::applications::Application& application);
std::string ReasonIn(const datum::applications::Application& application,
                     const std::string& reason);
std::string CountOfApplications(int count);
// True for OK, and for the temporary errors after which polling goes on.
bool MayPollAgain(const absl::Status& status);

// The revisions and keys are those of a ListRequest. Errors: as in client/client.h.
absl::StatusOr<datum::applications::ListResponse> ListApplications(
    const Client& client, const std::string& prefix, int64_t revision = 0,
    int64_t deletes_until = 0, const std::vector<std::string>& keys = {});

}  // namespace client
