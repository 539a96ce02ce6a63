// SPDX-License-Identifier: Apache-2.0
//
// authenticator.h: finds out who sends a call, and gives tokens for passwords.
//
// A client is known by its token (metadata "token" or "authorization"), or by the common name of
// its certificate. Without both it has no name, and may do only what needs no right.
//
// Threads: any.

#pragma once

#include <atomic>
#include <cstdint>
#include <ctime>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "proto/etcd/raft_internal.pb.h"
#include "rpc/handler.h"
#include "server/auth/outside_tokens.h"
#include "server/auth/password_checker.h"
#include "server/auth/seen_tokens.h"
#include "server/auth/tokens.h"
#include "server/replica/callers.h"
#include "server/replica/replica.h"
#include "store/auth/auth_view.h"

namespace server {

// Nothing if the client sent none. An empty token is one too, and not valid.
std::optional<std::string_view> TokenIn(const rpc::Call& call);

struct AuthenticatorOptions {
  // Null: there are no tokens, only certificates.
  std::shared_ptr<const Tokens> tokens;
  // The common name of a client's certificate is a user (--client-cert-auth).
  bool certificates = false;
  // See Callers::knows_rights.
  bool knows_rights = true;
  // From 4 to 31. AdjustConfig replaces other values.
  int bcrypt_cost = 10;
  // New passwords must have at least this many characters.
  uint64_t min_password_length = 0;
  // Tokens of one member are checked by others, so their times are those of the calendar.
  std::function<int64_t()> unix_seconds = [] { return int64_t{time(nullptr)}; };
  // Null without single sign-on.
  const OutsideTokens* outside = nullptr;
};

class Authenticator final : public Callers {
 public:
  using TokenDone = std::function<void(absl::StatusOr<std::string> token)>;

  // `state` and `clock` must outlive this object.
  Authenticator(AuthenticatorOptions options, const State* state, const base::Clock* clock,
                PasswordChecker::RunLong run_long);

  absl::StatusOr<store::Caller> CallerOf(const rpc::Call& call) const override;
  std::optional<absl::StatusOr<store::Caller>> CallerIfKnown(const rpc::Call& call) const override;
  bool needs_names() const override { return state_->auth_enabled(); }
  bool knows_rights() const override { return knows_rights_.load(std::memory_order_acquire); }
  void LearnRights() const override { knows_rights_.store(true, std::memory_order_release); }

  // Requires, unless the token is `provisional` (tokens.h): the state is current (a linearizable
  // read was allowed), and lacks_key() is false.
  // Errors: those of etcd's Authenticate; ResourceExhausted if too many passwords are being
  // checked.
  void Authenticate(const rpc::Call& call, const std::string& name, const std::string& password,
                    bool provisional, TokenDone done) const;
  // True if the cluster must first choose a key for its tokens.
  bool lacks_key() const;

  // Errors: InvalidArgument if the name is reserved for outside users.
  absl::Status CheckNewUser(std::string_view name) const;

  // Calls `done` with the hash of a password (password.h). Errors: as above, Unknown for a
  // password that is too long, and InvalidArgument for one that is too short. `request_bytes`: what
  // `done` keeps of the request.
  void Hash(const rpc::Call& call, const std::string& password, size_t request_bytes,
            PasswordChecker::Hashed done) const;

  // How long a token remains valid after each use. 0 if a use changes nothing.
  base::Duration renewal() const {
    return options_.tokens == nullptr ? base::Duration::zero() : options_.tokens->renewal();
  }
  // The tokens whose last use here was at least `lag` later than the state knows.
  // Requires: renewal() is not 0.
  etcdserverpb::TokenUses UnreportedUses(std::chrono::seconds lag) const;

 private:
  // A token that was valid at its last use.
  struct Used {
    std::string user;
    uint64_t revision = 0;
    base::TimePoint until;
    // Token::expires_at when the token was read.
    int64_t expires_at = 0;
  };

  TokenScope ScopeOf(const store::AuthView& view) const;
  SeenTokens::Scope SeenScope() const;
  // Finds the sender without checking a signature. Empty unless the token has been used on this
  // member and is still valid.
  std::optional<store::Caller> CallerOfUsedToken(std::string_view text) const;
  absl::StatusOr<store::Caller> CallerOfToken(std::string_view text) const;
  // Empty if the token is not one of an identity provider.
  std::optional<absl::StatusOr<store::Caller>> CallerOfOutsideToken(std::string_view text) const;
  bool IsReserved(std::string_view name) const;
  // Checks the token and postpones its end.
  absl::StatusOr<Used> Use(std::string_view text, const store::AuthView& view) const;
  // Postpones the end of a token. False if it is no longer valid. Requires: mutex_ is held.
  bool Renew(const store::AuthView& view, base::TimePoint now, Used* used) const;
  // Adds a valid token to the SeenTokens of this thread, and returns its sender.
  store::Caller MarkSeen(std::string_view text, const SeenTokens::Scope& scope, const Used& used,
                         base::TimePoint now) const;
  // Makes room for one more token.
  void ForgetExpired(base::TimePoint now) const;

  const AuthenticatorOptions options_;
  // No two authenticators of a process have the same number.
  const uint64_t number_;
  const State* const state_;
  const base::Clock* const clock_;
  // A hash of no password. For unknown users, and users without a password, the password is
  // compared with it, so that an answer takes as long for them as for others.
  const std::string nobodys_hash_;
  mutable PasswordChecker passwords_;
  mutable std::atomic<bool> knows_rights_;
  mutable std::mutex mutex_;
  // The fields below are guarded by mutex_.
  mutable absl::flat_hash_map<std::string, Used> used_;
  // The keys that have signed the tokens in used_.
  mutable std::string key_of_used_;
  mutable uint64_t key_generation_of_used_ = 0;
};

}  // namespace server
