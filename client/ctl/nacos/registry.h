// SPDX-License-Identifier: Apache-2.0
//
// registry.h: the services of one namespace on a server, by version 1 of Nacos's HTTP API.
//
// Threads: any. Errors: the text names the side and the route, and never a password or token.

#pragma once

#include <atomic>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/http_client/client.h"
#include "base/http_client/url_text.h"
#include "base/time.h"
#include "server/nacos/naming/instance.h"

namespace client {

class Registry {
 public:
  using Instance = server::nacos::Instance;

  struct Options {
    // "Nacos" or "Datum".
    std::string name;
    // Like http://host:8848. Without a path, the path is /nacos. After a failure the next one is
    // used.
    std::vector<std::string> urls;
    std::string namespace_id;
    std::string user;
    std::string password;
    std::string ca_file;
  };

  explicit Registry(Options options) : options_(std::move(options)), http_(options_.ca_file) {}

  const std::string& name() const { return options_.name; }

  // Each as GROUP@@NAME.
  absl::StatusOr<std::set<std::string>> Services(const std::string& group);
  // The enabled ones.
  absl::StatusOr<std::vector<Instance>> Instances(const std::string& service);

  // Finds a disabled one too. Errors: also NotFound.
  absl::Status Find(const std::string& service, const Instance& instance);

  // True for a minute after it has not answered. A restarted Nacos has empty lists at first.
  bool Recovers() const { return base::SystemClock().Now() < recovered_at_.load(); }

  absl::Status Register(const std::string& service, const Instance& instance);
  absl::Status Beat(const std::string& service, const Instance& instance);
  absl::Status Deregister(const std::string& service, const Instance& instance);
  // Only the names in `metadata` count.
  absl::Status DeleteOperatorMetadata(const std::string& service, const Instance& instance,
                                      const server::nacos::Metadata& metadata);

 private:
  using Query = http_client::Query;

  absl::StatusOr<std::string> Send(const char* method, const char* path, const Query& query,
                                   const std::string& token);
  // Logs in if there is no token, or if `refused` is still the newest one.
  absl::StatusOr<std::string> Token(const std::string& refused);
  absl::StatusOr<std::string> Call(const char* method, const char* path, Query query);
  // Errors: also if the answer lacks `field`. A page of a proxy must not pass for an empty list.
  absl::StatusOr<server::nacos::Json> Get(const char* path, Query query, const char* field);

  const Options options_;
  http_client::Client http_;
  std::atomic<size_t> url_ = 0;
  std::atomic<base::TimePoint> recovered_at_ = base::TimePoint::min();
  std::mutex mutex_;
  // Guarded by mutex_.
  std::string token_;
  base::TimePoint log_in_at_ = base::TimePoint::min();
};

}  // namespace client
