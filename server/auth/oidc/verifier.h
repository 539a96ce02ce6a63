// SPDX-License-Identifier: Apache-2.0
//
// verifier.h: checks the tokens of all issuers, and remembers the valid ones, so that a signature
// is checked once.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/status/statusor.h"
#include "server/auth/oidc/issuer.h"
#include "server/auth/oidc/web_token.h"
#include "server/auth/outside_tokens.h"

namespace server::oidc {

struct VerifiedToken {
  store::Caller caller;
  int64_t expires_at = 0;
  const Issuer* issuer = nullptr;
  // The keys that the issuer had then.
  std::weak_ptr<const WebKeys> keys;
};

class Verifier final : public OutsideTokens {
 public:
  using Result = absl::StatusOr<std::shared_ptr<const VerifiedToken>>;

  // The issuers keep their keys in `folder`.
  Verifier(const Settings& settings, const std::string& folder,
           std::function<int64_t()> unix_seconds);

  // Like CallerOf.
  std::optional<Result> Verify(std::string_view text) const;
  // False if the token must be verified again.
  bool IsCurrent(const VerifiedToken& token) const;

  std::optional<absl::StatusOr<store::Caller>> CallerOf(std::string_view text) const override;
  bool LacksKey(std::string_view text) const override { return !IssuersToAsk(text).empty(); }
  void FetchKey(std::string_view text, std::function<void()> done) const override;

  const std::vector<std::unique_ptr<Issuer>>& issuers() const { return issuers_; }
  int64_t UnixSeconds() const { return unix_seconds_(); }

 private:
  // The configured issuers with the token's URL and audience, or else the first with its URL.
  std::vector<Issuer*> IssuersOf(const WebToken& token) const;
  std::vector<Issuer*> IssuersToAsk(std::string_view text) const;
  std::shared_ptr<const VerifiedToken> FindCached(const std::string& hash) const;

  const std::function<int64_t()> unix_seconds_;
  std::vector<std::unique_ptr<Issuer>> issuers_;
  mutable std::mutex mutex_;
  // By SHA-256, because tokens are long. Guarded by mutex_.
  mutable std::unordered_map<std::string, std::shared_ptr<const VerifiedToken>> verified_;
};

}  // namespace server::oidc
