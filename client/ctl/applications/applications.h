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

// `revision` is that of a ListRequest. Errors: as in client/client.h.
absl::StatusOr<datum::applications::ListResponse> ListApplications(const Client& client,
                                                                   const std::string& prefix,
                                                                   int64_t revision = 0);

}  // namespace client
