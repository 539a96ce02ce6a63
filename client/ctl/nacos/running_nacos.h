// SPDX-License-Identifier: Apache-2.0
//
// running_nacos.h: reads from a Nacos server by HTTP. It tries the routes of Nacos 1 and 2 first,
// and then those of Nacos 3. It follows no redirect, so the password goes only to the given URL.
//
// Threads: one.
// Errors:  the text names the route and the cause, and never the password or the token. An answer
//          that is not the expected one is FailedPrecondition or PermissionDenied.

#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/nacos/layout.h"

namespace httplib {
class Client;
}  // namespace httplib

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
    server::nacos::ConfigId id;
    // Nacos's `id`.
    std::string number;
    // Of the content in the answer. Empty if that has none.
    std::string md5;
    // Of the content in the database. It is another if a plugin of the server has decrypted it.
    std::string stored_md5;
    server::nacos::Meta meta;
  };

  // `url` is like http://host:8848. Without a path, it tries /nacos and then the root. `ca_file`
  // may be empty. `timeout` is for each call.
  static absl::StatusOr<std::unique_ptr<RunningNacos>> Create(const std::string& url,
                                                              const std::string& ca_file,
                                                              absl::Duration timeout);
  ~RunningNacos();

  absl::Status LogIn(const std::string& user, const std::string& password);
  absl::StatusOr<std::vector<Namespace>> Namespaces();
  // Returns the zip file. `group`, and `numbers` with commas between them, are empty for all.
  absl::StatusOr<std::string> Export(const std::string& namespace_id, const std::string& group,
                                     const std::string& numbers);
  // Up to 500,000.
  absl::StatusOr<std::vector<Config>> List(const std::string& namespace_id,
                                           const std::string& group);
  absl::StatusOr<Config> Show(const server::nacos::ConfigId& id);
  absl::StatusOr<bool> HasBeta(const server::nacos::ConfigId& id);

 private:
  struct Route {
    std::string path;
    // With one, the call is a POST.
    std::string form;
  };
  struct Answer {
    int status = 0;
    std::string body;
  };

  RunningNacos(std::unique_ptr<httplib::Client> http, std::string base, absl::Duration timeout);

  absl::StatusOr<Answer> Send(const Route& route);
  // Returns the body of an answer with the status 200.
  absl::StatusOr<std::string> Call(const Route& v1, const Route& v3);

  const std::unique_ptr<httplib::Client> http_;
  std::string base_;
  // Until the first answer, if the URL has no path.
  bool may_be_at_root_;
  const absl::Duration timeout_;
  std::string token_;
};

}  // namespace client
