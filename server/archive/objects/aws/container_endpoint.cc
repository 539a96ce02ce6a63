// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/aws/container_endpoint.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"

namespace server::aws {
namespace {

// The hosts that AWS's SDKs allow: loopback, and the agents of ECS and EKS.
bool IsLocalAgent(const std::string& host) {
  if (in_addr address = {}; inet_pton(AF_INET, host.c_str(), &address) == 1) {
    return host.starts_with("127.") || host == "169.254.170.2" || host == "169.254.170.23";
  }
  return host == "localhost" || host == "[::1]" || host == "[fd00:ec2::23]";
}

// Does not strip "user@", so that a URI with a user matches no allowed host.
std::string WithoutPort(absl::string_view authority) {
  const size_t colon = authority.rfind(':');
  const bool has_port = std::ranges::all_of(authority.substr(colon + 1), absl::ascii_isdigit);
  return absl::AsciiStrToLower(has_port ? authority.substr(0, colon) : authority);
}

}  // namespace

absl::StatusOr<std::string> ContainerEndpoint(const std::string& relative_uri,
                                              const std::string& full_uri) {
  if (relative_uri.starts_with('/')) return "http://169.254.170.2" + relative_uri;
  if (!relative_uri.empty()) {
    return absl::PermissionDeniedError("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must begin with /");
  }
  if (full_uri.starts_with("https://")) return full_uri;
  absl::string_view rest = full_uri;
  if (absl::ConsumePrefix(&rest, "http://") &&
      IsLocalAgent(WithoutPort(rest.substr(0, rest.find_first_of("/?"))))) {
    return full_uri;
  }
  return absl::PermissionDeniedError(
      "AWS_CONTAINER_CREDENTIALS_FULL_URI must use https, loopback, or the agent of ECS or EKS");
}

}  // namespace server::aws
