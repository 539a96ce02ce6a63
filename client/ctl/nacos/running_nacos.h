// SPDX-License-Identifier: Apache-2.0
//
// running_nacos.h: reads from a Nacos server by HTTP. It tries the routes of Nacos 1 and 2 first,
// and then those of Nacos 3.
//
// Threads: one.
// Errors:  those of NacosHttp; FailedPrecondition for an unexpected answer.

#pragma once

#include <memory>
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
    // Of the content in the answer. Empty if that has none.
    std::string md5;
    // Of the content in the database. It is another if a plugin of the server has decrypted it.
    std::string stored_md5;
    nacos::Meta meta;
  };

  explicit RunningNacos(NacosServer server) : http_(std::move(server)) {}

  absl::StatusOr<std::vector<Namespace>> Namespaces();
  // Returns the zip file. `group`, and `numbers` with commas between them, are empty for all.
  absl::StatusOr<std::string> Export(const std::string& namespace_id, const std::string& group,
                                     const std::string& numbers);
  // Up to 500,000.
  absl::StatusOr<std::vector<Config>> List(const std::string& namespace_id,
                                           const std::string& group);
  absl::StatusOr<Config> Show(const nacos::ConfigId& id);
  absl::StatusOr<bool> HasBeta(const nacos::ConfigId& id);

 private:
  absl::StatusOr<std::string> Call(const std::string& v1, const std::string& v3);

  NacosHttp http_;
};

}  // namespace client
