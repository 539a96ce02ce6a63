// SPDX-License-Identifier: Apache-2.0
//
// registry.h: the services of one namespace on a server, by version 1 or 3 of Nacos's HTTP API.
//
// Threads: any. Errors: the text names the side and the route, and never a password or token.

#pragma once

#include <atomic>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/http_client/url_text.h"
#include "client/ctl/nacos/nacos_http.h"
#include "common/nacos/instance.h"

namespace client {

// This entry of the metadata marks the copy of an offline instance, as opposed to a copy that an
// operator has disabled. Its value is kByItself if Datum says that the instance disabled itself.
inline constexpr char kOfflineMark[] = "datum.mirror.offline";
inline constexpr char kByItself[] = "itself";
using nacos::kCopyMark;

// `failure` with the instance in its text.
absl::Status AboutInstance(const nacos::Instance& instance, const absl::Status& failure);

class Registry {
 public:
  using Instance = nacos::Instance;

  // `source` names this registry in the copies of its instances.
  Registry(NacosServer server, std::string namespace_id, std::string source)
      : http_(std::move(server)),
        namespace_id_(std::move(namespace_id)),
        source_(std::move(source)) {}

  const std::string& source() const { return source_; }

  // Returns names like GROUP@@NAME. It detects the API's version, so no other call may overlap.
  absl::StatusOr<std::set<std::string>> Services(const std::string& group);
  // The result lacks disabled instances if the server has no list for operators. It also lacks
  // instances that Datum would refuse, whose errors go to `left_out`.
  absl::StatusOr<std::vector<Instance>> Instances(const std::string& service,
                                                  std::vector<absl::Status>* left_out);

  // Finds a disabled instance too. Errors: also NotFound.
  absl::Status Find(const std::string& service, const Instance& instance);

  // Only Datum can end an override. In Nacos, it hides the instance's own values from then on.
  bool is_datum() const { return http_.name() != "Nacos"; }
  bool Recovers() const { return http_.Recovers(); }
  // These three are for copies.
  absl::Status Register(const std::string& service, const Instance& instance);
  absl::Status Beat(const std::string& service, const Instance& instance);
  absl::Status Deregister(const std::string& service, const Instance& instance);
  // Sets the weight or the offline switch, as an operator does.
  absl::Status Override(const std::string& service, const Instance& instance,
                        std::optional<double> weight, std::optional<bool> enabled);
  // Only the names in `metadata` count.
  absl::Status DeleteOperatorMetadata(const std::string& service, const Instance& instance,
                                      nacos::Metadata metadata);

 private:
  using Query = http_client::Query;

  // Takes the path of the server's version. Errors: also NotFound, and InvalidArgument for a 400.
  absl::StatusOr<std::string> Call(const char* method, const char* v1_path, const char* v3_path,
                                   Query query);
  // Returns `v1_field`, or the data of version 3. Errors: also if the answer lacks it. A page of a
  // proxy must not pass for an empty list.
  absl::StatusOr<nacos::Json> Get(const char* v1_path, const char* v1_field, const char* v3_path,
                                  Query query);
  absl::StatusOr<std::set<std::string>> ServicesOfVersion(const std::string& group);
  absl::StatusOr<std::vector<Instance>> AllInstances(const std::string& service,
                                                     std::vector<absl::Status>* left_out);

  NacosHttp http_;
  const std::string namespace_id_;
  const std::string source_;
  bool is_v3_ = false;
  std::atomic<bool> has_gone_route_ = false;
};

}  // namespace client
