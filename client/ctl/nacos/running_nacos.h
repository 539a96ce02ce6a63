// SPDX-License-Identifier: Apache-2.0
//
// running_nacos.h: reads from a Nacos server by HTTP. It tries the routes of Nacos 1 and 2 first,
// and then those of Nacos 3.
//
// Threads: one.
// Errors:  those of NacosHttp; FailedPrecondition for an unexpected answer.

#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/ctl/nacos/nacos_http.h"
#include "common/nacos/layout.h"

namespace client {

class RunningNacos {
 public:
  struct Namespace {
    // Empty or "public" for the default one.
    std::string id;
    std::string name;
    std::string description;
    // The list has counted no configurations for this user.
    bool looks_empty = false;
  };

  struct Config {
    nacos::ConfigId id;
    // Nacos's `id`.
    std::string number;
    // The md5 of the content in the answer. Empty if the answer has no content.
    std::string md5;
    // The md5 in Nacos's database. It differs if a plugin of the server has decrypted the content.
    std::string stored_md5;
    nacos::Meta meta;
  };

  explicit RunningNacos(NacosServer server) : http_(std::move(server)) {}

  absl::StatusOr<std::vector<Namespace>> Namespaces();
  // Returns the zip file. `numbers` are separated by commas. An empty filter matches everything.
  absl::StatusOr<std::string> Export(const std::string& namespace_id, const std::string& group,
                                     const std::string& numbers);
  // Fails for more than 500,000 configurations.
  absl::StatusOr<std::vector<Config>> List(const std::string& namespace_id,
                                           const std::string& group);
  absl::StatusOr<Config> Show(const nacos::ConfigId& id);
  absl::StatusOr<bool> HasBeta(const nacos::ConfigId& id);

 private:
  absl::StatusOr<std::string> Call(const std::string& v1, const std::string& v3);

  NacosHttp http_;
};

}  // namespace client
