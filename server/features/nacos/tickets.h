// SPDX-License-Identifier: Apache-2.0
//
// tickets.h: what a client gets for its log-in while authentication is off.
//
// The cluster has no key for tokens then, and anybody may read all of its state, so a signature
// could be forged. A ticket grants nothing by itself. It carries the password, encrypted with the
// user's stored hash and a secret that is in no backup. The member that opens it checks that
// password like any other.
//
// Threads: any.

#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace nacos {

struct Credentials {
  std::string token;
  std::string user;
  std::string password;
};

struct Tickets {
  // Returns a worthless text if there is no such user.
  std::string Seal(const std::string& user, const std::string& password) const;
  // Replaces a token that is a valid ticket by its user and password.
  Credentials Open(Credentials given) const;

  // Empty if the user has no password.
  std::function<std::string(const std::string& user)> stored_hash;
  std::function<int64_t()> calendar_ms;
  std::chrono::milliseconds lifetime{};
  // Returns the secrets of all members. Seal uses the first secret, and Open tries them all.
  std::function<std::vector<std::string>()> secrets;
};

}  // namespace nacos
