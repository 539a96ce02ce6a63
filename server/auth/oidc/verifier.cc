// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/verifier.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "server/auth/oidc/web_token.h"

namespace server::oidc {
namespace {

constexpr size_t kVerifiedMax = 20'000;

}  // namespace

Verifier::Verifier(const Settings& settings, std::function<int64_t()> unix_seconds)
    : unix_seconds_(std::move(unix_seconds)) {
  for (const IssuerSettings& issuer : settings)
    issuers_.push_back(std::make_unique<Issuer>(issuer));
}

std::optional<Verifier::Verdict> Verifier::Verify(std::string_view text) const {
  if (text.size() > kWebTokenBytesMax) {
    return TokenRefusal(absl::StrCat("the token has more than ", kWebTokenBytesMax, " bytes"));
  }
  base::Sha256 hasher;
  hasher.Add(text);
  const std::string hash = hasher.Finish();
  if (auto recalled = Recall(hash); recalled != nullptr && IsCurrent(*recalled)) return recalled;

  const std::optional<WebToken> token = WebToken::Parse(text);
  const Issuer* const issuer = token ? FindIssuer(token->issuer()) : nullptr;
  if (issuer == nullptr) return std::nullopt;
  const Issuer::Known known = issuer->known();
  // The token may be good, and another member may have its key.
  if (!known.failure.ok() && token->LacksKeyIn(*known.keys)) return known.failure;
  auto caller = token->Check(issuer->settings(), *known.keys, unix_seconds_());
  if (!caller.ok()) return caller.status();

  auto verified = std::make_shared<const VerifiedToken>(
      VerifiedToken{*std::move(caller), token->expires_at(), issuer, known.keys});
  std::lock_guard lock(mutex_);
  // Tokens that are still in use are checked again.
  if (verified_.size() >= kVerifiedMax) verified_.clear();
  return verified_[hash] = std::move(verified);
}

bool Verifier::IsCurrent(const VerifiedToken& token) const {
  return unix_seconds_() < token.expires_at && token.keys.lock() == token.issuer->known().keys;
}

std::optional<absl::StatusOr<store::Caller>> Verifier::CallerOf(std::string_view text) const {
  const std::optional<Verdict> verdict = Verify(text);
  if (!verdict) return std::nullopt;
  if (!verdict->ok()) return verdict->status();
  return (**verdict)->caller;
}

void Verifier::FetchKey(std::string_view text, std::function<void()> done) const {
  Issuer* const issuer = IssuerToAsk(text);
  if (issuer == nullptr) return done();
  issuer->FetchSoon(std::move(done));
}

Issuer* Verifier::FindIssuer(const std::string& url) const {
  const auto found = std::ranges::find_if(
      issuers_, [&](const auto& issuer) { return issuer->settings().url == url; });
  return found == issuers_.end() ? nullptr : found->get();
}

Issuer* Verifier::IssuerToAsk(std::string_view text) const {
  const std::optional<WebToken> token = WebToken::Parse(text);
  Issuer* const issuer = token ? FindIssuer(token->issuer()) : nullptr;
  if (issuer == nullptr) return nullptr;
  // No call waits for an issuer that is down. Its thread keeps trying anyway.
  const Issuer::Known known = issuer->known();
  return known.failure.ok() && token->LacksKeyIn(*known.keys) ? issuer : nullptr;
}

std::shared_ptr<const VerifiedToken> Verifier::Recall(const std::string& hash) const {
  std::lock_guard lock(mutex_);
  const auto found = verified_.find(hash);
  return found == verified_.end() ? nullptr : found->second;
}

}  // namespace server::oidc
