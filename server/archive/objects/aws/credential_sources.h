// SPDX-License-Identifier: Apache-2.0
//
// credential_sources.h: finds credentials where AWS's own tools look for them.
//
// Threads: any.
// Errors:  Unavailable if a service fails; Cancelled; otherwise PermissionDenied.

#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/http_client/client.h"

namespace server::aws {

struct Credentials {
  bool operator==(const Credentials&) const = default;

  std::string key_id;
  std::string secret;
  std::string token;
  // In Unix milliseconds. Variables and files state none.
  std::optional<int64_t> expiry;
};

// Takes the first that is set of: keys in variables, a web identity in variables, the profile, the
// container's agent, and the metadata service. If that one fails, no other takes its place.
absl::StatusOr<Credentials> FindCredentials(http_client::Client* http, const std::string& region,
                                            bool may_ask_instance);

// Where ECS and EKS Pod Identity offer a container its credentials. Takes the values of
// AWS_CONTAINER_CREDENTIALS_*_URI, and prefers the first. Uses no network.
// Errors: PermissionDenied if secrets would leave the host without TLS. It quotes no URI.
absl::StatusOr<std::string> ContainerEndpoint(const std::string& relative_uri,
                                              const std::string& full_uri);

}  // namespace server::aws
