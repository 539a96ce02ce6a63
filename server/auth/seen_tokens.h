// SPDX-License-Identifier: Apache-2.0
//
// seen_tokens.h: the tokens that a thread has found valid, with their users.
//
// Most calls have a token that their thread has seen before. Finding it here takes no lock.
//
// Threads: each thread has its own.

#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"
#include "store/auth/auth_view.h"

namespace server {

class SeenTokens {
 public:
  // What the validity of a token depends on. After a change, all tokens must be checked again.
  struct Scope {
    // The number of the Authenticator.
    uint64_t authenticator = 0;
    uint64_t auth_version = 0;
    uint64_t key_generation = 0;
    bool operator==(const Scope&) const = default;
  };

  static SeenTokens& OfThisThread();

  // Returns the sender, or null if the token must be checked. The result is valid until Add.
  const store::Caller* Find(std::string_view token, const Scope& scope, base::TimePoint now);
  // The token need not be checked before `until`, unless the scope changes.
  void Add(std::string_view token, const Scope& scope, const store::Caller& caller,
           base::TimePoint until);

 private:
  struct Seen {
    Scope scope;
    std::string token;
    store::Caller caller;
    base::TimePoint until;
  };
  static constexpr size_t kSlots = 256;

  static size_t SlotOf(std::string_view token);

  // Two tokens with the same slot replace each other.
  std::array<Seen, kSlots> slots_;
  // The slot of the last token. Calls arrive in batches, and a batch often has only one token.
  const Seen* last_ = slots_.data();
};

}  // namespace server
