// SPDX-License-Identifier: Apache-2.0

#include "server/auth/authenticator.h"

#include <algorithm>
#include <atomic>
#include <utility>
#include <vector>

#include "absl/strings/str_format.h"
#include "base/canary.h"
#include "base/log_values.h"
#include "base/status.h"
#include "base/utf8.h"
#include "glog/logging.h"
#include "rpc/tls/certificate.h"
#include "server/replica/errors.h"

namespace server {
namespace {

// More tokens than these are not remembered.
constexpr size_t kUsedMax = 100'000;
// Longer tokens are not valid.
constexpr size_t kTokenBytesMax = 8 << 10;
// Log lines have only this much of a name.
constexpr size_t kNameBytesLogged = 100;
// No token is remembered for longer.
constexpr std::chrono::hours kRememberedMax(24 * 365);

// A use of a token is noticed at least once in this part of its lifetime. So an unused token ends
// up to 1 % too early.
constexpr int kRenewalsPerLifetime = 100;

uint64_t NextNumber() {
  static std::atomic<uint64_t> last = 0;
  return ++last;
}

// Debian's absl::string_view is another type than std::string_view.
absl::string_view AsKey(std::string_view text) { return {text.data(), text.size()}; }

}  // namespace

std::optional<std::string_view> TokenIn(const rpc::Call& call) {
  constexpr std::string_view kBearer = "Bearer ";
  std::optional<std::string_view> token = call.Metadata("token");
  if (!token) token = call.Metadata("authorization");
  if (token && token->starts_with(kBearer)) token->remove_prefix(kBearer.size());
  return token;
}

Authenticator::Authenticator(AuthenticatorOptions options, const State* state,
                             const base::Clock* clock, PasswordChecker::RunLong run_long)
    : options_(std::move(options)),
      number_(NextNumber()),
      state_(state),
      clock_(clock),
      nobodys_hash_(absl::StrFormat("$2a$%02d$%s", options_.bcrypt_cost, std::string(53, 'x'))),
      passwords_(std::move(run_long)),
      knows_rights_(options_.knows_rights) {}

TokenScope Authenticator::ScopeOf(const store::AuthView& view) const {
  return {view, state_->applied_index().value(), options_.unix_seconds()};
}

bool Authenticator::lacks_key() const {
  return options_.tokens != nullptr && options_.tokens->needs_key() && state_->auth_enabled() &&
         state_->auth()->token_key.empty();
}

SeenTokens::Scope Authenticator::SeenScope() const {
  // Keys that are part of the state change with its version.
  const uint64_t keys =
      options_.tokens->needs_key() ? 0 : options_.tokens->KeyGeneration(options_.unix_seconds());
  return {number_, state_->auth_version(), keys};
}

std::optional<absl::StatusOr<store::Caller>> Authenticator::CallerIfKnown(
    const rpc::Call& call) const {
  if (const auto token = options_.tokens == nullptr ? std::nullopt : TokenIn(call)) {
    if (auto caller = CallerOfUsedToken(*token)) return *std::move(caller);
    if (auto caller = CallerOfOutsideToken(*token)) return caller;
    if (options_.tokens->IsAhead(*token, ScopeOf(*state_->auth()))) return std::nullopt;
  }
  return CallerOf(call);
}

std::optional<store::Caller> Authenticator::CallerOfUsedToken(std::string_view text) const {
  // The scope is read before the users. So if they change now, the token is checked again.
  const SeenTokens::Scope scope = SeenScope();
  const base::TimePoint now = clock_->Now();
  if (const auto* const caller = SeenTokens::OfThisThread().Find(text, scope, now)) return *caller;
  const std::shared_ptr<const store::AuthView> view = state_->auth();
  if (!view->enabled || text.size() > kTokenBytesMax) return std::nullopt;
  std::lock_guard lock(mutex_);
  if (key_of_used_ != view->token_key || key_generation_of_used_ != scope.key_generation) {
    return std::nullopt;
  }
  const auto found = used_.find(AsKey(options_.tokens->SignedPart(text)));
  if (found == used_.end() || !Renew(*view, now, &found->second)) return std::nullopt;
  return MarkSeen(text, scope, found->second, now);
}

absl::StatusOr<store::Caller> Authenticator::CallerOf(const rpc::Call& call) const {
  if (!state_->auth_enabled()) return store::Caller();
  const std::optional<rpc::Call::Identity>& known = call.identity();
  if (known && known->version == state_->auth_version()) {
    return store::Caller{.user = known->user, .token_revision = known->token_revision};
  }
  if (const auto token = TokenIn(call)) return CallerOfToken(*token);
  const auto certificate = options_.certificates ? call.certificate() : nullptr;
  if (certificate == nullptr) return store::Caller();
  store::Caller caller{certificate->common_name()};
  // It would have no rights, but would count as the outside user in limits and in the audit log.
  if (IsReserved(caller.user) && state_->auth()->Find(caller.user) == nullptr) caller.user.clear();
  return caller;
}

bool Authenticator::IsReserved(std::string_view name) const {
  return options_.outside != nullptr && name.starts_with(kOutsidePrefix);
}

absl::Status Authenticator::CheckNewUser(std::string_view name) const {
  if (!IsReserved(name)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrFormat(
      "datum: names that begin with \"%s\" are reserved for single sign-on", kOutsidePrefix));
}

std::optional<absl::StatusOr<store::Caller>> Authenticator::CallerOfOutsideToken(
    std::string_view text) const {
  if (options_.outside == nullptr || !state_->auth_enabled()) return std::nullopt;
  auto caller = options_.outside->CallerOf(text);
  if (caller && caller->ok() && state_->auth()->Find((*caller)->user) != nullptr) {
    return absl::PermissionDeniedError(absl::StrFormat(
        "datum: a local user has the name %s; an administrator must delete it", (*caller)->user));
  }
  return caller;
}

absl::StatusOr<store::Caller> Authenticator::CallerOfToken(std::string_view text) const {
  if (options_.tokens != nullptr) {
    if (auto caller = CallerOfUsedToken(text)) return *std::move(caller);
  }
  if (auto caller = CallerOfOutsideToken(text)) return *std::move(caller);
  if (options_.tokens == nullptr || text.size() > kTokenBytesMax) {
    return ErrorStatus(WireError::kInvalidAuthToken);
  }
  // As above, the scope is read before the users.
  const SeenTokens::Scope scope = SeenScope();
  ASSIGN_OR_RETURN(const Used used, Use(text, *state_->auth()));
  return MarkSeen(text, scope, used, clock_->Now());
}

store::Caller Authenticator::MarkSeen(std::string_view text, const SeenTokens::Scope& scope,
                                      const Used& used, base::TimePoint now) const {
  store::Caller caller{.user = used.user, .token_revision = used.revision};
  const base::Duration renewal = options_.tokens->renewal();
  const bool is_renewed = renewal > base::Duration::zero();
  SeenTokens::OfThisThread().Add(
      text, scope, caller,
      is_renewed ? std::min(used.until, now + renewal / kRenewalsPerLifetime) : used.until);
  return caller;
}

absl::StatusOr<Authenticator::Used> Authenticator::Use(std::string_view text,
                                                       const store::AuthView& view) const {
  // Clients can change the rest of a token, so it must not fill the memory.
  const absl::string_view signed_part = AsKey(options_.tokens->SignedPart(text));
  const base::TimePoint now = clock_->Now();
  const uint64_t key_generation = options_.tokens->KeyGeneration(options_.unix_seconds());
  const auto keys_are_known = [&] {
    return key_of_used_ == view.token_key && key_generation_of_used_ == key_generation;
  };
  std::unique_lock lock(mutex_);
  // Tokens that old keys have signed may be invalid.
  if (!keys_are_known()) {
    used_.clear();
    key_of_used_ = view.token_key;
    key_generation_of_used_ = key_generation;
  }
  auto found = used_.find(signed_part);
  // A token that was unused here for too long may have been used on another member.
  if (found == used_.end() || found->second.until <= now) {
    // Without the lock, because checking a signature takes up to 0.1 ms.
    lock.unlock();
    const TokenScope scope = ScopeOf(view);
    std::optional<Token> token = options_.tokens->Read(text, scope);
    if (!token) return ErrorStatus(WireError::kInvalidAuthToken);
    const auto left = std::min<std::chrono::seconds>(
        std::chrono::seconds(token->expires_at - scope.unix_seconds), kRememberedMax);
    lock.lock();
    if (!keys_are_known()) {
      // The keys have changed meanwhile.
      lock.unlock();
      return Use(text, *state_->auth());
    }
    ForgetExpired(now);
    found = used_
                .insert_or_assign(
                    std::string(signed_part),
                    Used{std::move(token->user), token->revision, now + left, token->expires_at})
                .first;
  }
  if (Renew(view, now, &found->second)) return found->second;
  used_.erase(found);
  return ErrorStatus(WireError::kInvalidAuthToken);
}

bool Authenticator::Renew(const store::AuthView& view, base::TimePoint now, Used* used) const {
  const store::AuthView::User* const user = view.Find(used->user);
  const bool is_stale = user == nullptr || user->since > used->revision || used->until <= now;
  if (is_stale && !base::Planted("stale-token-accepted")) return false;
  used->until = std::max(used->until, now + options_.tokens->renewal());
  return true;
}

void Authenticator::ForgetExpired(base::TimePoint now) const {
  if (used_.size() < kUsedMax) return;
  absl::erase_if(used_, [&](const auto& item) { return item.second.until <= now; });
  // Tokens that are still in use are read again.
  if (used_.size() >= kUsedMax) used_.clear();
}

etcdserverpb::TokenUses Authenticator::UnreportedUses(std::chrono::seconds lag) const {
  using std::chrono::seconds;
  const std::shared_ptr<const store::AuthView> view = state_->auth();
  const int64_t unix_now = options_.unix_seconds();
  const base::TimePoint now = clock_->Now();
  const int64_t ttl = std::chrono::floor<seconds>(renewal()).count();
  // Copies, so that the ids are computed without the lock.
  std::vector<std::pair<std::string, int64_t>> renewed;
  {
    std::lock_guard lock(mutex_);
    if (key_of_used_ != view->token_key) return {};
    for (const auto& [signed_part, used] : used_) {
      const int64_t end = unix_now + std::chrono::floor<seconds>(used.until - now).count();
      if (end > unix_now && end - used.expires_at >= lag.count()) {
        renewed.emplace_back(signed_part, end - ttl);
      }
    }
  }
  etcdserverpb::TokenUses report;
  report.set_forget_before(unix_now - ttl);
  size_t new_tokens = 0;
  for (const auto& [signed_part, used_at] : renewed) {
    std::string id = TokenId(signed_part);
    const auto known = view->token_uses.find(id);
    if (known != view->token_uses.end() && used_at - known->second < lag.count()) continue;
    if (known == view->token_uses.end() && ++new_tokens > store::kTokenUsesMax) continue;
    etcdserverpb::TokenUses::Use* const use = report.add_uses();
    use->set_token_id(std::move(id));
    use->set_used_at(used_at);
  }
  return report;
}

void Authenticator::Authenticate(const rpc::Call& call, const std::string& name,
                                 const std::string& password, bool provisional,
                                 TokenDone done) const {
  const std::shared_ptr<const store::AuthView> view = state_->auth();
  if (!view->enabled) return done(ErrorStatus(WireError::kAuthNotEnabled));
  if (options_.tokens == nullptr) return done(ErrorStatus(WireError::kAuthFailed));
  const store::AuthView::User* const user = view->Find(name);
  const std::string logged_name = base::Quoted(name.substr(0, kNameBytesLogged));
  if (user != nullptr && user->record.options().no_password()) {
    LOG(WARNING) << "login refused cause=\"the user has no password\" user=" << logged_name;
    return done(ErrorStatus(WireError::kNoPasswordUser));
  }
  const bool has_password = user != nullptr && !user->record.password().empty();
  const std::string hash = has_password ? user->record.password() : nobodys_hash_;
  passwords_.Check(call.peer(), name, password, hash, [=, this](const absl::Status& checked) {
    TokenScope scope = ScopeOf(*view);
    scope.provisional = provisional;
    if (checked.ok()) return done(options_.tokens->Issue(name, scope));
    LOG(WARNING) << "login refused cause=" << base::Quoted(checked.message())
                 << " user=" << logged_name;
    done(checked);
  });
}

void Authenticator::Hash(const rpc::Call& call, const std::string& password, size_t request_bytes,
                         PasswordChecker::Hashed done) const {
  if (base::CountCharacters(password) < options_.min_password_length) {
    return done(absl::InvalidArgumentError(absl::StrFormat(
        "datum: a password must have at least %d characters (--min-password-length)",
        options_.min_password_length)));
  }
  passwords_.Hash(call.peer(), password, options_.bcrypt_cost, request_bytes, std::move(done));
}

}  // namespace server
