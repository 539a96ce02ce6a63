// SPDX-License-Identifier: Apache-2.0
//
// settings.h: the file of --oidc-config-file: whose tokens count, and which roles they give.
// docs/operations/single-sign-on.md describes each field.
//
// Errors: InvalidArgument names the line and the cause.

#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/time.h"

namespace server::oidc {

using RolesByName = std::map<std::string, std::vector<std::string>>;

struct IssuerSettings {
  std::string name;
  std::string url;
  std::vector<std::string> audiences;
  // The other clients whose tokens count. Empty: all, unless the audience is one of
  // `login_clients`.
  std::vector<std::string> parties;
  // Datum's own clients at this url, also if another entry has them.
  std::vector<std::string> login_clients;

  // Empty: discovery finds it.
  std::string keys_url;
  base::Duration keys_interval = std::chrono::minutes(5);
  std::string ca_file;
  std::string bearer_token_file;

  // Empty: nobody logs in here, and clients bring their tokens.
  std::string client_id;
  std::string client_secret_file;
  // Empty: the device flow uses the client above.
  std::string device_client_id;
  std::string device_client_secret_file;
  std::vector<std::string> scopes;

  std::string name_claim = "sub";
  std::string groups_claim = "groups";
  std::map<std::string, std::string> required_claims;
  RolesByName groups;
  RolesByName subjects;
};

using Settings = std::vector<IssuerSettings>;

absl::StatusOr<Settings> ParseSettings(const std::string& text);
// Also checks the files that it names. An empty path gives no issuers.
absl::StatusOr<Settings> ReadSettings(const std::string& path);

// The content of `client_secret_file` or `bearer_token_file`.
absl::StatusOr<std::string> ReadSecret(const std::string& path);

// True for https, and for http on loopback: nobody on the network can replace what comes from it.
bool IsProtectedUrl(const std::string& url);

}  // namespace server::oidc
