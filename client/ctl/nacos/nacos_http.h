// SPDX-License-Identifier: Apache-2.0
//
// nacos_http.h: calls Nacos's HTTP API, and logs in when necessary. It follows no redirect, so the
// password goes only to the given URLs.
//
// Threads: any.
// Errors:  Unavailable or ResourceExhausted without a whole answer; PermissionDenied;
//          FailedPrecondition for another status. No text has a password or a token.

#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/http_client/client.h"

namespace client {

struct NacosServer {
  std::string name = "Nacos";
  // Like http://host:8848. Without a path, it means /nacos. After a failure the next URL is used.
  std::vector<std::string> urls;
  std::string user;
  std::string password;
  std::string ca_file;
  absl::Duration timeout = absl::Seconds(5);
  bool may_use_proxy = true;
  // Tries the root path if /nacos is not found. A gateway's front page may pass for Nacos there, so
  // the long-running mirror does not set this.
  bool may_try_root = false;

  // Splits a `user` of the form NAME:PASSWORD, or asks for the password.
  absl::Status CompleteUser();
};

// Says why `url` cannot be in NacosServer::urls. Empty if the URL is fine.
std::string ProblemOfNacosUrl(const std::string& url);

class NacosHttp {
 public:
  struct Route {
    // The path includes the query.
    std::string path;
    // The path to try if Nacos lacks `path`. May be empty.
    std::string v3_path;
    std::string method = "GET";
    std::string form;
  };

  explicit NacosHttp(NacosServer server) : server_(std::move(server)), http_(server_.ca_file) {}

  const std::string& name() const { return server_.name; }
  // Returns the body. `status` gets the HTTP status of the last answer.
  absl::StatusOr<std::string> Call(const Route& route, int* status);
  // True for a minute after the server has failed. A restarted Nacos has empty lists at first.
  bool Recovers() const { return base::SystemClock().Now() < recovered_at_.load(); }

 private:
  absl::StatusOr<http_client::Response> Send(const std::string& context, const std::string& path,
                                             http_client::Request request);
  absl::StatusOr<std::string> CallWith(const std::string& token, const Route& route, int* status);
  // Logs in if `refused` is still the newest token.
  absl::StatusOr<std::string> Token(const std::string& refused, int* status);

  const NacosServer server_;
  http_client::Client http_;
  std::atomic<size_t> url_ = 0;
  // The context path, "/nacos" or "". Null until a call has succeeded.
  std::atomic<const char*> context_ = nullptr;
  std::atomic<base::TimePoint> recovered_at_ = base::TimePoint::min();
  std::mutex mutex_;
  // Guarded by mutex_.
  std::string token_;
  base::TimePoint log_in_at_ = base::TimePoint::min();
};

}  // namespace client
