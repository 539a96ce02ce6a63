// SPDX-License-Identifier: Apache-2.0
//
// simple_tokens.h: tokens that every member of the cluster can check by itself
// (--auth-token=simple).
//
// A token has the form that etcd's clients know: text, a dot, a number. The text is signed with a
// key that is part of the replicated state (AuthView::token_key). So no log entry is needed for a
// login, and tokens survive restarts. The number is the position of the log at which the token was
// issued. A token expires one TTL after the login, or after its last use (token_reporter.h), by
// the time of the cluster (cluster_time.h).
//
// Threads: any.

#pragma once

#include "server/auth/tokens.h"

namespace server {

class SimpleTokens final : public Tokens {
 public:
  // `ttl`: how long a token is valid after it was issued or used.
  explicit SimpleTokens(base::Duration ttl);

  absl::StatusOr<std::string> Issue(const std::string& user,
                                    const TokenScope& scope) const override;
  std::optional<Token> Read(std::string_view text, const TokenScope& scope) const override;
  std::string_view SignedPart(std::string_view text) const override {
    return text.substr(0, text.rfind('.'));
  }
  bool IsAhead(std::string_view text, const TokenScope& scope) const override;
  base::Duration renewal() const override { return ttl_; }
  bool needs_key() const override { return true; }

 private:
  // Like Read, but the token may have expired.
  std::optional<Token> Verify(std::string_view text, const store::AuthView& users) const;
  // Empty if there is none.
  std::string KeyOf(const store::AuthView& users, bool provisional) const;

  const base::Duration ttl_;
  // Signs provisional tokens while the cluster has chosen no key.
  const std::string own_key_;
};

// A new secret for AuthView::token_key.
std::string RandomTokenKey();

}  // namespace server
