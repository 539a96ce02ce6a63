// SPDX-License-Identifier: Apache-2.0
//
// parameters.h: reads services and instances from HTTP requests, and wraps their answers.
//
// Errors: InvalidArgument.

#pragma once

#include <array>
#include <string>

#include "absl/status/statusor.h"
#include "common/nacos/instance.h"
#include "server/features/nacos/http_routes.h"

namespace nacos {

// The routes that operators use have the same paths below each of these.
inline constexpr std::array<const char*, 3> kNamingRoots = {" /nacos/v1/ns", " /nacos/v2/ns",
                                                            " /nacos/v3/admin/ns"};

// Codes of v2, for WithCodes.
inline constexpr int kInstanceError = 21'004;
inline constexpr int kServiceExists = 21'007;
inline constexpr int kServiceUnknown = 21'008;
inline constexpr int kServiceInUse = 21'009;
inline constexpr int kOtherError = 30'000;

// From v2 on, it also refuses a flag that is neither true nor false.
absl::StatusOr<ServiceId> ServiceOf(const HttpRequest& request);
// The parameter `metadata`.
absl::StatusOr<Metadata> MetadataOf(const HttpRequest& request);
// A parameter that is missing or empty is taken from `old`. The fields of `first` go before all.
absl::StatusOr<Instance> InstanceOf(const HttpRequest& request, const Json& old = {},
                                    Json first = {});
// Like InstanceOf, but reads only the ip, port and cluster.
absl::StatusOr<Instance> AddressOf(const HttpRequest& request, const Json& first);
bool NamesCluster(const HttpRequest& request);

// These wrap an answer as the request's version of the API does.
HttpAnswer OkFor(const HttpRequest& request);
HttpAnswer JsonFor(const HttpRequest& request, std::string json);

}  // namespace nacos
