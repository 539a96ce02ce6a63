// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/web_token.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/sha256.h"
#include "base/status.h"
#include "base/utf8.h"
#include "server/auth/jwt_keys.h"
#include "server/auth/outside_tokens.h"
#include "server/replica/errors.h"

namespace server::oidc {
namespace {

// A token is used right after it was made, perhaps by a clock that is ahead. Its end has no leeway.
constexpr int64_t kLeewaySeconds = 60;
// The limit of a subject (OpenID Connect Core, section 2).
constexpr size_t kUserBytesMax = 255;
// Each write carries the user's roles into the log.
constexpr size_t kRolesMax = 64;

// Takes only the canonical spelling, so that spaces and padding make no new token of an old one.
bool DecodePart(absl::string_view part, std::string* bytes) {
  return absl::WebSafeBase64Unescape(part, bytes) && absl::WebSafeBase64Escape(*bytes) == part;
}

// "/a/b" is b inside a. Dots do not nest, because names such as "kubernetes.io" have them.
const Json& ClaimAt(const Json& claims, const std::string& path) {
  if (!path.starts_with('/')) return FieldOf(claims, path);
  const Json* value = &claims;
  for (const absl::string_view name : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    value = &FieldOf(*value, std::string(name));
  }
  return *value;
}

// Providers differ in whether they put true and numbers into quotes.
bool HasValue(const Json& claim, const std::string& wanted) {
  if (claim.is_boolean() || claim.is_number_integer()) return claim.dump() == wanted;
  return std::ranges::contains(TextsIn(claim), wanted);
}

absl::StatusOr<std::string> UserOf(const Json& claims, const IssuerSettings& issuer) {
  const Json& claim = ClaimAt(claims, issuer.name_claim);
  std::string name = claim.is_string() ? claim.get<std::string>() : "";
  // A service account has no e-mail address, so its subject is its name.
  if (claim.is_null() && issuer.subjects.contains(TextOf(claims, "sub")))
    name = TextOf(claims, "sub");
  if (name.empty() || name.size() > kUserBytesMax || base::Printable(name) != name) {
    return TokenRefusal(absl::StrCat("the token needs the claim ", issuer.name_claim,
                                     ", with a printable text of up to ", kUserBytesMax, " bytes"));
  }
  if (claim.is_string() && &claim == &FieldOf(claims, "email")) {
    // Okta does not say whether the address is verified, and Entra ID has its own claim for that.
    for (const char* mark : {"email_verified", "xms_edov"}) {
      const Json& verified = FieldOf(claims, mark);
      if (!verified.is_null() && !HasValue(verified, "true") && !HasValue(verified, "1"))
        return TokenRefusal("the provider has not verified the e-mail address");
    }
    // Another spelling must not make a second user.
    absl::AsciiStrToLower(&name);
  }
  return absl::StrCat(kOutsidePrefix, issuer.name, ":", name);
}

std::string PersonOf(const Json& claims) {
  // Entra ID gives one person a different subject for each client, but always the same object id.
  const bool is_object = !TextOf(claims, "tid").empty() && !TextOf(claims, "oid").empty();
  return base::HmacSha256(TextOf(claims, is_object ? "tid" : "iss"),
                          TextOf(claims, is_object ? "oid" : "sub"));
}

// The client to which the token was given. Empty if the token does not say.
std::string PartyOf(const Json& claims) {
  for (const char* name : {"azp", "client_id", "cid", "appid"}) {
    if (std::string party = TextOf(claims, name); !party.empty()) return party;
  }
  return "";
}

// True if the token is for the client's own service account, and so carries no person's rights. The
// forms are those of RFC 9068, Auth0, Entra ID and Keycloak.
bool IsOwnAccountOf(const std::string& party, const Json& claims) {
  const std::string subject = TextOf(claims, "sub");
  return subject == party || subject == party + "@clients" ||
         (claims.contains("tid") && subject == TextOf(claims, "oid")) ||
         TextOf(claims, "preferred_username") == "service-account-" + absl::AsciiStrToLower(party);
}

// A provider may add Datum's client to the audience of the tokens for other applications (OpenID
// Connect Core, section 3.1.3.7).
absl::Status CheckParty(const Json& claims, const IssuerSettings& issuer) {
  const auto has = [](const auto& all, const std::string& one) {
    return std::ranges::contains(all, one);
  };
  const std::string party = PartyOf(claims);
  if (has(issuer.login_clients, party) || has(issuer.parties, party)) return absl::OkStatus();
  std::string other_party = party;
  for (const std::string& audience : TextsIn(FieldOf(claims, "aud"))) {
    if (!has(issuer.audiences, audience)) {
      if (other_party.empty() && !has(issuer.parties, audience)) other_party = audience;
    } else if (issuer.parties.empty() && !has(issuer.login_clients, audience)) {
      return absl::OkStatus();
    }
  }
  if (other_party.empty() ||
      (issuer.parties.empty() && !party.empty() && IsOwnAccountOf(party, claims)))
    return absl::OkStatus();
  return TokenRefusal("the token was given to \"" + Excerpt(other_party) +
                      "\", which is not among the parties of " + issuer.name);
}

std::vector<std::string> RolesOf(const Json& claims, const IssuerSettings& issuer) {
  std::set<std::string> roles;
  const auto add = [&](const RolesByName& mapping, const std::string& name) {
    const auto found = mapping.find(name);
    if (found != mapping.end()) roles.insert(found->second.begin(), found->second.end());
  };
  add(issuer.subjects, TextOf(claims, "sub"));
  for (const std::string& group : TextsIn(ClaimAt(claims, issuer.groups_claim))) {
    add(issuer.groups, group);
  }
  return {roles.begin(), roles.end()};
}

}  // namespace

absl::Status TokenRefusal(const std::string& cause) {
  return absl::UnauthenticatedError(
      absl::StrCat("datum: ", cause, ": ", ErrorStatus(WireError::kInvalidAuthToken).message()));
}

std::optional<WebToken> WebToken::Parse(std::string_view text) {
  if (text.size() > kWebTokenBytesMax || std::ranges::count(text, '.') != 2) return std::nullopt;
  const std::vector<absl::string_view> parts =
      absl::StrSplit(absl::string_view(text.data(), text.size()), '.');
  WebToken token;
  std::string header;
  std::string claims;
  if (!DecodePart(parts[0], &header) || !DecodePart(parts[1], &claims) ||
      !DecodePart(parts[2], &token.signature_)) {
    return std::nullopt;
  }
  token.header_ = ParseJson(header);
  token.claims_ = ParseJson(claims);
  if (!token.header_.is_object() || !token.claims_.is_object()) return std::nullopt;
  token.signed_part_ = text.substr(0, text.rfind('.'));
  return token;
}

std::vector<std::string> WebToken::GroupsFor(const IssuerSettings& issuer) const {
  return TextsIn(ClaimAt(claims_, issuer.groups_claim));
}

bool WebToken::HasAudienceOf(const IssuerSettings& issuer) const {
  const std::vector<std::string> audiences = TextsIn(FieldOf(claims_, "aud"));
  return std::ranges::find_first_of(audiences, issuer.audiences) != audiences.end();
}

bool WebToken::LacksKeyIn(const WebKeys& keys) const {
  const std::string algorithm = TextOf(header_, "alg");
  return IsAcceptedAlgorithm(algorithm) && keys.Find(TextOf(header_, "kid"), algorithm) == nullptr;
}

absl::Status WebToken::CheckSignature(const WebKeys& keys) const {
  const std::string algorithm = TextOf(header_, "alg");
  if (!IsAcceptedAlgorithm(algorithm)) {
    return TokenRefusal("the algorithm \"" + Excerpt(algorithm) + "\" is not accepted");
  }
  // RFC 7515, section 4.1.11.
  if (header_.contains("crit")) return TokenRefusal("the token has a critical extension");
  EVP_PKEY* const key = keys.Find(TextOf(header_, "kid"), algorithm);
  if (key == nullptr) return TokenRefusal("the issuer has no key for the token");
  if (!JwtKeys::IsSignatureBy(key, algorithm, signature_, signed_part_)) {
    return TokenRefusal("the token's signature is wrong");
  }
  return absl::OkStatus();
}

absl::Status WebToken::CheckClaims(const IssuerSettings& issuer, int64_t unix_seconds) const {
  if (TextOf(claims_, "iss") != issuer.url) return TokenRefusal("the token has another issuer");
  if (!HasAudienceOf(issuer)) {
    return TokenRefusal("the token is for the audience \"" +
                        Excerpt(absl::StrJoin(TextsIn(FieldOf(claims_, "aud")), ", ")) +
                        "\", not for this cluster");
  }
  RETURN_IF_ERROR(CheckParty(claims_, issuer));
  if (!NumberOf(claims_, "exp")) return TokenRefusal("the token has no expiry");
  if (expires_at() <= unix_seconds) return TokenRefusal("the token has expired");
  if (claims_.contains("nbf") &&
      NumberOf(claims_, "nbf").value_or(INT64_MAX) > unix_seconds + kLeewaySeconds) {
    return TokenRefusal("the token is not valid yet");
  }
  if (TextOf(claims_, "sub").empty()) return TokenRefusal("the token has no subject");
  // The notice of a logout has the same issuer, audience and key as an ID token.
  if (claims_.contains("events")) return TokenRefusal("the token reports an event, not a user");
  for (const auto& [name, value] : issuer.required_claims) {
    if (!HasValue(ClaimAt(claims_, name), value)) {
      return TokenRefusal("the token's claim " + name + " lacks the required value");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<store::Caller> WebToken::Check(const IssuerSettings& issuer, const WebKeys& keys,
                                              int64_t unix_seconds) const {
  RETURN_IF_ERROR(CheckSignature(keys));
  RETURN_IF_ERROR(CheckClaims(issuer, unix_seconds));
  store::Caller caller;
  ASSIGN_OR_RETURN(caller.user, UserOf(claims_, issuer));
  caller.outside_person = PersonOf(claims_);
  caller.outside_roles = RolesOf(claims_, issuer);
  if (caller.outside_roles.empty()) {
    return absl::PermissionDeniedError(absl::StrCat(
        "datum: ", caller.user, " has no role: --oidc-config-file names neither the subject \"",
        Excerpt(TextOf(claims_, "sub")), "\" nor one of the groups [",
        Excerpt(absl::StrJoin(GroupsFor(issuer), ", ")), "]",
        GroupsFor(issuer).empty() && !issuer.groups.empty()
            ? ". The provider must put the groups into the token, because Datum does not ask "
              "/userinfo"
            : ""));
  }
  if (caller.outside_roles.size() > kRolesMax) {
    return absl::PermissionDeniedError(
        absl::StrCat("datum: ", caller.user, " has more than ", kRolesMax, " roles"));
  }
  return caller;
}

}  // namespace server::oidc
