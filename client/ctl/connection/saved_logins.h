// SPDX-License-Identifier: Apache-2.0
//
// saved_logins.h: the files in which `datumctl login` keeps tokens, one for each cluster.
//
// Errors: those of the disk.

#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "client/client.h"

namespace client {

struct SavedLogin {
  // The tokens are sent only to these endpoints. See ScopeOfLogin.
  std::set<std::string> endpoints;
  std::string token;
  std::string refresh_token;
  // In Unix seconds, by this host's clock.
  int64_t renew_at = 0;
  int64_t expires_at = 0;
};

// The endpoints, each with how it is protected. So a login with TLS is never sent without.
std::set<std::string> ScopeOfLogin(const Options& options);

// The logins that have any of these endpoints. A file that cannot be read is no login.
std::vector<SavedLogin> LoginsAt(const std::set<std::string>& endpoints);
// The login that has all of them.
std::optional<SavedLogin> FindLogin(const std::set<std::string>& endpoints);

// Runs `change` while no other process changes a login. A refresh token may be good for one use.
absl::Status WithLoginsLocked(absl::FunctionRef<absl::Status()> change);
// Call both only inside WithLoginsLocked.
absl::Status SaveLogin(const SavedLogin& login);
absl::Status RemoveLogin(const SavedLogin& login);

}  // namespace client
