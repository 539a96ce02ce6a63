// SPDX-License-Identifier: Apache-2.0

#include "server/auth/jwt_tokens.h"

#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/log_values.h"
#include "base/status.h"
#include "base/units.h"
#include "glog/logging.h"
#include "nlohmann/json.hpp"

namespace server {
namespace {

using Json = nlohmann::json;

constexpr base::Duration kTtl = std::chrono::minutes(5);
constexpr char kProvisionalClaim[] = "datum_provisional";

// The three parts of a token. Empty if the text does not have three.
std::vector<std::string> PartsOf(std::string_view text) {
  std::vector<std::string> parts = absl::StrSplit(absl::string_view(text.data(), text.size()), '.');
  if (parts.size() != 3) parts.clear();
  return parts;
}

// Not an object if the part is not one.
Json Decode(const std::string& part) {
  std::string text;
  if (!absl::WebSafeBase64Unescape(part, &text)) return {};
  return Json::parse(text, /*cb=*/nullptr, /*allow_exceptions=*/false);
}

// A whole number that is not negative. JSON of other programs may write it with a fraction of 0.
std::optional<uint64_t> NumberIn(const Json& claims, const char* name) {
  if (!claims.is_object() || !claims.contains(name) || !claims[name].is_number()) {
    return std::nullopt;
  }
  const auto number = claims[name].get<double>();
  if (!(number >= 0 && number < 9e15)) return std::nullopt;
  return static_cast<uint64_t>(number);
}

absl::StatusOr<base::Duration> ParseTtl(const std::string& text) {
  absl::Duration ttl;
  if (!base::ParseDuration(text, &ttl) || ttl < absl::Seconds(1)) {
    return absl::InvalidArgumentError(
        absl::StrCat("--auth-token: ttl is \"", text, "\", but must be a time such as 5m"));
  }
  return absl::ToChronoNanoseconds(ttl);
}

}  // namespace

absl::StatusOr<std::unique_ptr<Tokens>> JwtTokens::Open(const std::string& options) {
  JwtKeyFiles files;
  base::Duration ttl = kTtl;
  for (const absl::string_view option : absl::StrSplit(options, ',', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(option, absl::MaxSplits('=', 1));
    const auto& [name, value] = parts;
    if (name == "sign-method") {
      files.method = value;
    } else if (name == "pub-key") {
      files.public_keys.push_back(value);
    } else if (name == "priv-key") {
      files.private_key = value;
    } else if (name == "ttl") {
      ASSIGN_OR_RETURN(ttl, ParseTtl(value));
    } else {
      LOG(WARNING) << "unknown option of --auth-token option=" << base::Quoted(name);
    }
  }
  ASSIGN_OR_RETURN(auto keys, JwtKeys::Open(std::move(files)));
  return std::unique_ptr<Tokens>(new JwtTokens(std::move(keys), ttl));
}

absl::StatusOr<std::string> JwtTokens::Issue(const std::string& user,
                                             const TokenScope& scope) const {
  const int64_t ttl_seconds = std::chrono::duration_cast<std::chrono::seconds>(ttl_).count();
  const Json header = {{"alg", keys_->method()}, {"typ", "JWT"}};
  Json claims = {{"username", user},
                 {"revision", scope.users.revision},
                 {"exp", scope.unix_seconds + ttl_seconds}};
  if (scope.provisional) claims[kProvisionalClaim] = true;
  // A name may have any bytes, but JSON has only UTF-8.
  const auto text_of = [](const Json& json) {
    return absl::WebSafeBase64Escape(json.dump(-1, ' ', false, Json::error_handler_t::replace));
  };
  const std::string content = absl::StrCat(text_of(header), ".", text_of(claims));
  ASSIGN_OR_RETURN(const std::string signature, keys_->Sign(content, scope.unix_seconds));
  return absl::StrCat(scope.provisional ? kProvisionalMark : "", content, ".",
                      absl::WebSafeBase64Escape(signature));
}

std::optional<Token> JwtTokens::Read(std::string_view text, const TokenScope& scope) const {
  const bool provisional = IsProvisional(text);
  if (provisional) text.remove_prefix(1);
  const std::vector<std::string> parts = PartsOf(text);
  if (parts.empty()) return std::nullopt;
  const Json header = Decode(parts[0]);
  // A token must not choose its method: otherwise a public key could be used as a secret.
  if (!header.is_object() || header.value("alg", Json()) != keys_->method()) return std::nullopt;
  std::string signature;
  // Other texts with the same bytes, such as with spaces, would be remembered as other tokens.
  if (!absl::WebSafeBase64Unescape(parts[2], &signature) ||
      absl::WebSafeBase64Escape(signature) != parts[2] ||
      !keys_->IsSignature(signature, text.substr(0, text.rfind('.')), scope.unix_seconds)) {
    return std::nullopt;
  }
  const Json claims = Decode(parts[1]);
  const auto revision = NumberIn(claims, "revision");
  const auto expires_at = NumberIn(claims, "exp");
  const bool has_user = claims.is_object() && claims.contains("username") &&
                        claims["username"].is_string() && claims["username"] != "";
  if (!has_user || !revision || *revision == 0 || !expires_at) return std::nullopt;
  if (claims.contains(kProvisionalClaim) != provisional) return std::nullopt;
  if (claims.contains("nbf")) {
    const auto not_before = NumberIn(claims, "nbf");
    if (!not_before || static_cast<int64_t>(*not_before) > scope.unix_seconds) return std::nullopt;
  }
  Token token;
  token.user = claims["username"].get<std::string>();
  token.revision = *revision;
  token.expires_at = static_cast<int64_t>(*expires_at);
  if (token.revision > scope.users.revision || token.expires_at <= scope.unix_seconds) {
    return std::nullopt;
  }
  return token;
}

bool JwtTokens::IsAhead(std::string_view text, const TokenScope& scope) const {
  const std::vector<std::string> parts = PartsOf(text);
  return !parts.empty() &&
         NumberIn(Decode(parts[1]), "revision").value_or(0) > scope.users.revision;
}

}  // namespace server
