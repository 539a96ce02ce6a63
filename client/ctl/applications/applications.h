// SPDX-License-Identifier: Apache-2.0
//
// applications.h: asks the cluster who follows a prefix.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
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

// The revisions are those of a ListRequest. Errors: as in client/client.h.
absl::StatusOr<datum::applications::ListResponse> ListApplications(const Client& client,
                                                                   const std::string& prefix,
                                                                   int64_t revision = 0,
                                                                   int64_t deletes_until = 0);

}  // namespace client
