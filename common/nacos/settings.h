// SPDX-License-Identifier: Apache-2.0
//
// settings.h: what operators set for a service and its clusters. It is the value of the key with
// kSettingsSuffix.

#pragma once

#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/nacos/instance.h"
#include "common/nacos/json.h"

namespace nacos {

struct ClusterSettings {
  // The fields have the names of Nacos's parameters. Errors: InvalidArgument.
  static absl::StatusOr<ClusterSettings> Of(const Json& json);

  std::string Encode() const;
  std::string HealthChecker() const;
  // The request of an HTTP probe. `host` includes the port. Empty unless the type is HTTP.
  std::string Request(const std::string& host) const;

  // TCP, HTTP or NONE.
  std::string type = "TCP";
  // These three are for HTTP. The headers are like "a:b|c:d".
  std::string path;
  std::string headers;
  int expected_status = 200;
  bool uses_instance_port = true;
  int port = 80;
  Metadata metadata;
};

struct ServiceSettings {
  static ServiceSettings Decode(std::string_view value);
  std::string Encode() const;

  // Returns the defaults for a cluster without settings.
  ClusterSettings OfCluster(const std::string& name) const;

  double protect_threshold = 0;
  Metadata metadata;
  // The service's creator has declared this kind, but a service takes instances of both kinds.
  bool ephemeral = false;
  std::map<std::string, ClusterSettings> clusters;
};

}  // namespace nacos
