// SPDX-License-Identifier: Apache-2.0

#include "server/auth/simple_tokens.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "base/sha256.h"
#include "store/format/keys.h"

namespace server {
namespace {

// Half of an HMAC-SHA256 is as hard to guess as a random key of this length (RFC 2104, section 5).
constexpr size_t kSignatureBytes = 16;
constexpr size_t kNumberBytes = 8;

std::string SignatureOf(std::string_view content, std::string_view key) {
  return base::HmacSha256(key, content).substr(0, kSignatureBytes);
}

}  // namespace

// A field of text has the key.
std::string RandomTokenKey() {
  std::string key;
  for (int i = 0; i < 4; ++i) store::AppendFixed64(&key, base::EntropySeed());
  return absl::BytesToHexString(key);
}

SimpleTokens::SimpleTokens(base::Duration ttl) : ttl_(ttl), own_key_(RandomTokenKey()) {}

std::string SimpleTokens::KeyOf(const store::AuthView& users, bool provisional) const {
  if (!provisional) return users.token_key;
  return users.token_key.empty() ? own_key_ : base::HmacSha256(users.token_key, kProvisionalMark);
}

absl::StatusOr<std::string> SimpleTokens::Issue(const std::string& user,
                                                const TokenScope& scope) const {
  std::string content;
  // Rounded up. The second may be nearly over, and the token must last for its whole TTL.
  store::AppendFixed64(&content, static_cast<uint64_t>(scope.unix_seconds + 1));
  store::AppendFixed64(&content, scope.users.revision);
  content += user;
  const std::string signature = SignatureOf(content, KeyOf(scope.users, scope.provisional));
  return absl::StrCat(scope.provisional ? kProvisionalMark : "",
                      absl::WebSafeBase64Escape(signature + content), ".", scope.applied_index);
}

std::optional<Token> SimpleTokens::Read(std::string_view text, const TokenScope& scope) const {
  std::optional<Token> token = Verify(text, scope.users);
  if (token && token->expires_at <= scope.unix_seconds) return std::nullopt;
  // A clock that is set back must not make expired tokens valid again.
  constexpr base::Duration kSkewMax = std::chrono::minutes(1);
  if (token &&
      token->expires_at - scope.unix_seconds > (2 * ttl_ + kSkewMax) / std::chrono::seconds(1))
    return std::nullopt;
  return token;
}

std::optional<Token> SimpleTokens::Verify(std::string_view text,
                                          const store::AuthView& users) const {
  const std::string key = KeyOf(users, IsProvisional(text));
  const std::string encoded(SignedPart(text).substr(IsProvisional(text) ? 1 : 0));
  std::string bytes;
  // Other texts with the same bytes, such as with spaces, would be remembered as other tokens.
  if (key.empty() || !absl::WebSafeBase64Unescape(encoded, &bytes) ||
      absl::WebSafeBase64Escape(bytes) != encoded ||
      bytes.size() < kSignatureBytes + 2 * kNumberBytes) {
    return std::nullopt;
  }
  const std::string_view signature = std::string_view(bytes).substr(0, kSignatureBytes);
  const std::string_view content = std::string_view(bytes).substr(kSignatureBytes);
  if (!base::EqualInConstantTime(signature, SignatureOf(content, key))) return std::nullopt;
  const auto issued_at = static_cast<int64_t>(store::DecodeFixed64(content.data()));
  const auto use = users.token_uses.find(TokenId(SignedPart(text)));
  const int64_t used_at = use == users.token_uses.end() ? 0 : use->second;
  Token token;
  token.revision = store::DecodeFixed64(content.data() + kNumberBytes);
  token.expires_at =
      std::max(issued_at, used_at) + std::chrono::duration_cast<std::chrono::seconds>(ttl_).count();
  token.user = content.substr(2 * kNumberBytes);
  return token;
}

bool SimpleTokens::IsAhead(std::string_view text, const TokenScope& scope) const {
  // This member may not have applied the report of the last use yet.
  const std::optional<Token> token = Verify(text, scope.users);
  if (token && token->expires_at <= scope.unix_seconds) return true;
  const size_t dot = text.rfind('.');
  uint64_t issued_at_index = 0;
  return dot != std::string_view::npos &&
         absl::SimpleAtoi(std::string(text.substr(dot + 1)), &issued_at_index) &&
         issued_at_index > scope.applied_index;
}

}  // namespace server
