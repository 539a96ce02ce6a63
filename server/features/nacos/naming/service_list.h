// SPDX-License-Identifier: Apache-2.0
//
// service_list.h: finds the services that a client may read.
//
// Threads: those of Backend::run_blocking.

#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/nacos/json.h"
#include "server/features/nacos/client.h"

namespace nacos {

inline constexpr size_t kServicesMax = 10'000;

// The first kServicesMax prefixes one level below `prefix`. Errors: also a refusal, if the client
// may read none.
absl::StatusOr<std::vector<std::string>> FoldersBelow(const Client& client,
                                                      const std::string& prefix);

// Visits the folders that are `depth` levels below `prefix`.
absl::Status Descend(const Client& client, const std::string& prefix, int depth,
                     absl::FunctionRef<absl::Status(const std::string&)> visit);

// Returns "count", and one page of the names as `field`.
absl::StatusOr<JsonObject> ListServices(const Client& client, const std::string& tenant,
                                        const std::string& group, const std::string& page_number,
                                        const std::string& page_size, const char* field);

}  // namespace nacos
