// SPDX-License-Identifier: Apache-2.0
//
// registry.h: the services of one namespace on a server, by version 1 of Nacos's HTTP API.
//
// Threads: any. Errors: the text names the side and the route, and never a password or token.

#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/http_client/url_text.h"
#include "client/ctl/nacos/nacos_http.h"
#include "server/nacos/naming/instance.h"

namespace client {

class Registry {
 public:
  using Instance = server::nacos::Instance;

  Registry(NacosServer server, std::string namespace_id)
      : http_(std::move(server)), namespace_id_(std::move(namespace_id)) {}

  // Each as GROUP@@NAME.
  absl::StatusOr<std::set<std::string>> Services(const std::string& group);
  // The enabled ones.
  absl::StatusOr<std::vector<Instance>> Instances(const std::string& service);

  // Finds a disabled one too. Errors: also NotFound.
  absl::Status Find(const std::string& service, const Instance& instance);

  bool Recovers() const { return http_.Recovers(); }
  absl::Status Register(const std::string& service, const Instance& instance);
  absl::Status Beat(const std::string& service, const Instance& instance);
  absl::Status Deregister(const std::string& service, const Instance& instance);
  // Only the names in `metadata` count.
  absl::Status DeleteOperatorMetadata(const std::string& service, const Instance& instance,
                                      const server::nacos::Metadata& metadata);

 private:
  using Query = http_client::Query;

  absl::StatusOr<std::string> Call(const char* method, const char* path, Query query);
  // Errors: also if the answer lacks `field`. A page of a proxy must not pass for an empty list.
  absl::StatusOr<server::nacos::Json> Get(const char* path, Query query, const char* field);

  NacosHttp http_;
  const std::string namespace_id_;
};

}  // namespace client
