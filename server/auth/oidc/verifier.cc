// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/verifier.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/sha256.h"

namespace server::oidc {
namespace {

constexpr size_t kVerifiedMax = 20'000;

}  // namespace

Verifier::Verifier(const Settings& settings, const std::string& folder,
                   std::function<int64_t()> unix_seconds)
    : unix_seconds_(std::move(unix_seconds)) {
  for (const IssuerSettings& issuer : settings)
    issuers_.push_back(std::make_unique<Issuer>(issuer, folder + "/issuer-" + issuer.name));
}

std::optional<Verifier::Result> Verifier::Verify(std::string_view text) const {
  if (text.size() > kWebTokenBytesMax) {
    return TokenRefusal(absl::StrCat("the token has more than ", kWebTokenBytesMax, " bytes"));
  }
  base::Sha256 hasher;
  hasher.Add(text);
  const std::string hash = hasher.Finish();
  if (auto cached = FindCached(hash); cached != nullptr && IsCurrent(*cached)) return cached;

  const std::optional<WebToken> token = WebToken::Parse(text);
  if (!token) return std::nullopt;
  std::optional<Result> refusal;
  bool has_met_key = false;
  for (const Issuer* issuer : IssuersOf(*token)) {
    const Issuer::Known known = issuer->known();
    auto caller = token->Check(issuer->settings(), *known.keys, unix_seconds_());
    if (caller.ok()) {
      std::lock_guard lock(mutex_);
      // A full cache is simply emptied. Tokens that are still in use are then verified again.
      if (verified_.size() >= kVerifiedMax) verified_.clear();
      return verified_[hash] = std::make_shared<const VerifiedToken>(
                 VerifiedToken{*std::move(caller), token->expires_at(), issuer, known.keys});
    }
    // The first issuer that has the token's key gives the best reason for the refusal.
    if (has_met_key) continue;
    has_met_key = !token->LacksKeyIn(*known.keys);
    if (has_met_key || !refusal) refusal = caller.status();
    // The token may be good, and another member may have its key.
    if (!has_met_key && !known.failure.ok()) refusal = known.failure;
  }
  return refusal;
}

bool Verifier::IsCurrent(const VerifiedToken& token) const {
  return unix_seconds_() < token.expires_at && token.keys.lock() == token.issuer->known().keys;
}

std::optional<absl::StatusOr<store::Caller>> Verifier::CallerOf(std::string_view text) const {
  const std::optional<Result> result = Verify(text);
  if (!result) return std::nullopt;
  if (!result->ok()) return result->status();
  return (**result)->caller;
}

void Verifier::FetchKey(std::string_view text, std::function<void()> done) const {
  const std::vector<Issuer*> issuers = IssuersToAsk(text);
  if (issuers.empty()) return done();
  const auto left = std::make_shared<std::atomic<size_t>>(issuers.size());
  for (Issuer* issuer : issuers) {
    issuer->FetchSoon([left, done] {
      if (--*left == 0) done();
    });
  }
}

std::vector<Issuer*> Verifier::IssuersOf(const WebToken& token) const {
  std::vector<Issuer*> found;
  for (const auto& issuer : issuers_) {
    if (issuer->settings().url == token.issuer()) found.push_back(issuer.get());
  }
  const auto is_other = [&](const Issuer* issuer) {
    return !token.HasAudienceOf(issuer->settings());
  };
  if (!found.empty() && std::ranges::all_of(found, is_other)) return {found[0]};
  std::erase_if(found, is_other);
  return found;
}

std::vector<Issuer*> Verifier::IssuersToAsk(std::string_view text) const {
  const std::optional<WebToken> token = WebToken::Parse(text);
  if (!token) return {};
  std::vector<Issuer*> lacking;
  for (Issuer* issuer : IssuersOf(*token)) {
    // No call waits for an issuer that is down. Its thread keeps trying anyway.
    const Issuer::Known known = issuer->known();
    if (known.failure.ok() && token->LacksKeyIn(*known.keys)) lacking.push_back(issuer);
  }
  return lacking;
}

std::shared_ptr<const VerifiedToken> Verifier::FindCached(const std::string& hash) const {
  std::lock_guard lock(mutex_);
  const auto found = verified_.find(hash);
  return found == verified_.end() ? nullptr : found->second;
}

}  // namespace server::oidc
