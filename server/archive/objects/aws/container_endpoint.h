// SPDX-License-Identifier: Apache-2.0
//
// container_endpoint.h: where ECS and EKS Pod Identity offer a container its credentials.
//
// Threads: any.

#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace server::aws {

// Takes the values of AWS_CONTAINER_CREDENTIALS_*_URI, and prefers the first. Uses no network.
// Errors: PermissionDenied if secrets would leave the host without TLS. It quotes no URI.
absl::StatusOr<std::string> ContainerEndpoint(const std::string& relative_uri,
                                              const std::string& full_uri);

}  // namespace server::aws
