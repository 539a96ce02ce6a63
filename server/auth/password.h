// SPDX-License-Identifier: Apache-2.0
//
// password.h: hashes of passwords (bcrypt), in the form that etcd stores: "$2a$10$...".
//
// Threads: any. Each function takes about 0.1 s of CPU time, so never call it on a thread that has
// other work.

#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace server {

inline constexpr int kBcryptCostMin = 4;

// Errors: Unknown with etcd's text for a password of more than 72 bytes.
absl::StatusOr<std::string> HashPassword(const std::string& password, int cost);
// True for a hash of bcrypt that takes at most about a second to check. Clients may send hashes.
bool IsAcceptedHash(const std::string& hash);
// False also for a hash that is not one of bcrypt.
bool IsPassword(const std::string& password, const std::string& hash);

}  // namespace server
