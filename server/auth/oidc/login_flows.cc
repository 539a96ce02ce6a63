// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/login_flows.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/synchronization/notification.h"
#include "base/random.h"
#include "base/sha256.h"
#include "base/status.h"
#include "server/auth/oidc/provider_form.h"
#include "server/auth/oidc/web_token.h"

namespace server::oidc {
namespace {

namespace signon = datum::signon;
using http_client::Query;

// 256 bits, as RFC 7636 recommends for a verifier.
std::string Unguessable() {
  uint64_t words[4];
  std::ranges::generate(words, base::EntropySeed);
  return absl::WebSafeBase64Escape({reinterpret_cast<const char*>(words), sizeof(words)});
}

// A member keeps nothing between two calls. So a device code carries its verifier behind this mark,
// and a refresh token of the device's own client begins with it.
constexpr std::string_view kDeviceMark = "datum-device:";

void AddChallenge(const std::string& verifier, Query* form) {
  base::Sha256 challenge;
  challenge.Add(verifier);
  (*form)["code_challenge"] = absl::WebSafeBase64Escape(challenge.Finish());
  (*form)["code_challenge_method"] = "S256";
}

// Discovery lists the scopes of the provider, and not those that this client may ask for.
bool MayGuess(const char* scope, const IssuerSettings& issuer, const Discovery& discovery) {
  return issuer.scopes.empty() && std::ranges::contains(discovery.scopes, scope);
}

std::string ScopeOf(const IssuerSettings& issuer, const Discovery& discovery, bool with_groups,
                    bool is_offline) {
  std::set<std::string> scopes(issuer.scopes.begin(), issuer.scopes.end());
  for (const auto& [scope, is_wanted] : {std::pair{"email", true},
                                         {"profile", true},
                                         {"groups", with_groups},
                                         {"offline_access", is_offline}}) {
    if (is_wanted && MayGuess(scope, issuer, discovery)) scopes.insert(scope);
  }
  scopes.insert("openid");
  return absl::StrJoin(scopes, " ");
}

LoginClient TakeClient(std::string* refresh_token) {
  if (!refresh_token->starts_with(kDeviceMark)) return LoginClient::kBrowser;
  refresh_token->erase(0, kDeviceMark.size());
  return LoginClient::kDevice;
}

absl::Status NotOffered(const char* what) {
  return absl::FailedPreconditionError(
      absl::StrCat("datum: the identity provider offers no ", what));
}

absl::StatusOr<Query> FormOf(const signon::TokenRequest& request, LoginClient* client) {
  std::string refresh_token = request.refresh_token();
  *client = request.has_device_code() ? LoginClient::kDevice : TakeClient(&refresh_token);
  if (!refresh_token.empty())
    return Query{{"grant_type", "refresh_token"}, {"refresh_token", refresh_token}};
  if (const std::string& code = request.device_code(); !code.empty()) {
    const size_t mark = code.rfind(kDeviceMark);
    Query form = {{"grant_type", "urn:ietf:params:oauth:grant-type:device_code"},
                  {"device_code", code.substr(0, mark)}};
    if (mark != code.npos) form["code_verifier"] = code.substr(mark + kDeviceMark.size());
    return form;
  }
  const signon::CodeGrant& grant = request.code();
  if (grant.code().empty() || grant.verifier().empty() || grant.nonce().empty()) {
    return absl::InvalidArgumentError(
        "datum: give a refresh token, a device code, or a code with its verifier and nonce");
  }
  return Query{{"grant_type", "authorization_code"},
               {"code", grant.code()},
               {"redirect_uri", grant.redirect_uri()},
               {"code_verifier", grant.verifier()}};
}

int32_t PositiveSeconds(int64_t seconds) {
  return static_cast<int32_t>(std::clamp<int64_t>(seconds, 1, INT32_MAX));
}

}  // namespace

absl::StatusOr<signon::BeginCodeResponse> LoginFlows::BeginCode(
    const signon::BeginCodeRequest& request) const {
  if (request.redirect_uri().empty())
    return absl::InvalidArgumentError("datum: redirect_uri is missing");
  ASSIGN_OR_RETURN(const auto discovery, Discover());
  const std::string& url = discovery->authorization_url;
  if (url.empty()) return NotOffered("authorization_endpoint with https");
  // The member makes the PKCE values, because browsers offer SHA-256 only to pages with TLS.
  signon::BeginCodeResponse response;
  response.set_state(Unguessable());
  signon::CodeGrant* const grant = response.mutable_grant();
  grant->set_redirect_uri(request.redirect_uri());
  grant->set_verifier(Unguessable());
  grant->set_nonce(Unguessable());
  // Keycloak renews without offline_access, and such a token would outlast the log-out there.
  const bool is_keycloak = url.ends_with("/protocol/openid-connect/auth");
  Query query = {
      {"response_type", "code"},
      {"client_id", issuer_->settings().client_id},
      {"redirect_uri", grant->redirect_uri()},
      {"scope", ScopeOf(issuer_->settings(), *discovery, request.with_groups(), !is_keycloak)},
      {"state", response.state()},
      {"nonce", grant->nonce()}};
  AddChallenge(grant->verifier(), &query);
  response.set_url(
      absl::StrCat(url, absl::StrContains(url, '?') ? "&" : "?", http_client::EncodeQuery(query)));
  return response;
}

absl::StatusOr<signon::BeginDeviceResponse> LoginFlows::BeginDevice(
    const signon::BeginDeviceRequest&) const {
  ASSIGN_OR_RETURN(const auto discovery, Discover());
  if (discovery->device_url.empty()) return NotOffered("device_authorization_endpoint with https");
  Query form = {{"scope", ScopeOf(issuer_->settings(), *discovery, true, true)}};
  const auto post = [&] {
    return PostForm(issuer_, *discovery, LoginClient::kDevice, discovery->device_url, form);
  };
  ASSIGN_OR_RETURN(ProviderAnswer posted, post());
  // RFC 8628 has no PKCE, so only a provider that refuses the plain form gets it.
  std::string verifier;
  if (!posted.error.empty() && posted.error != "invalid_scope") {
    verifier = Unguessable();
    AddChallenge(verifier, &form);
    ASSIGN_OR_RETURN(posted, post());
  }
  for (const bool is_offline : {true, false}) {
    if (posted.error != "invalid_scope") break;
    form["scope"] = ScopeOf(issuer_->settings(), *discovery, false, is_offline);
    ASSIGN_OR_RETURN(posted, post());
  }
  RETURN_IF_ERROR(posted.refusal);
  const Json answer = ParseJson(posted.body);
  signon::BeginDeviceResponse response;
  response.set_device_code(TextOf(answer, "device_code"));
  response.set_user_code(TextOf(answer, "user_code"));
  // The last name is Google's.
  for (const char* name : {"verification_uri_complete", "verification_uri", "verification_url"}) {
    if (response.url().empty()) response.set_url(TextOf(answer, name));
  }
  if (response.device_code().empty() || !IsProtectedUrl(response.url())) {
    return NotOffered("device_code, or no verification_uri with https");
  }
  if (!verifier.empty()) response.mutable_device_code()->append(kDeviceMark).append(verifier);
  response.set_expires_in_seconds(PositiveSeconds(NumberOf(answer, "expires_in").value_or(600)));
  // RFC 8628, section 3.2.
  response.set_interval_seconds(PositiveSeconds(NumberOf(answer, "interval").value_or(5)));
  return response;
}

absl::StatusOr<signon::TokenResponse> LoginFlows::Token(const signon::TokenRequest& request) const {
  LoginClient client = LoginClient::kBrowser;
  ASSIGN_OR_RETURN(const Query form, FormOf(request, &client));
  ASSIGN_OR_RETURN(const auto discovery, Discover());
  if (discovery->token_url.empty()) return NotOffered("token_endpoint with https");
  ASSIGN_OR_RETURN(const ProviderAnswer posted,
                   PostForm(issuer_, *discovery, client, discovery->token_url, form));
  const Json answer = ParseJson(posted.body);
  signon::TokenResponse response;
  const std::string& error = posted.error;
  if (request.has_device_code() && (error == "authorization_pending" || error == "slow_down")) {
    response.set_slow_down(error == "slow_down");
    return response;
  }
  RETURN_IF_ERROR(posted.refusal);
  const IssuerSettings& settings = issuer_->settings();
  // Dex and Okta send groups only for that scope.
  if (request.may_begin_again() && !settings.groups.empty() &&
      MayGuess("groups", settings, *discovery)) {
    const std::optional<WebToken> token = WebToken::Parse(TextOf(answer, "id_token"));
    response.set_lacks_groups(token && token->GroupsFor(settings).empty());
    if (response.lacks_groups()) return response;
  }
  ASSIGN_OR_RETURN(response, Accept(TextOf(answer, "id_token"), request.code().nonce()));
  // Without a new refresh token, the old one stays valid (RFC 6749, section 6).
  std::string next = TextOf(answer, "refresh_token");
  if (!next.empty() && client == LoginClient::kDevice && !settings.device_client_id.empty())
    next.insert(0, kDeviceMark);
  response.set_refresh_token(next.empty() ? request.refresh_token() : next);
  return response;
}

absl::StatusOr<signon::RevokeResponse> LoginFlows::Revoke(
    const signon::RevokeRequest& request) const {
  ASSIGN_OR_RETURN(const auto discovery, Discover());
  signon::RevokeResponse response;
  response.set_is_not_offered(discovery->revocation_url.empty());
  if (response.is_not_offered()) return response;
  Query form = {{"token", request.refresh_token()}, {"token_type_hint", "refresh_token"}};
  const LoginClient client = TakeClient(&form["token"]);
  ASSIGN_OR_RETURN(const ProviderAnswer posted,
                   PostForm(issuer_, *discovery, client, discovery->revocation_url, form));
  RETURN_IF_ERROR(posted.refusal);
  return response;
}

absl::StatusOr<std::shared_ptr<const Discovery>> LoginFlows::Discover() const {
  Issuer::Known known = issuer_->known();
  if (known.discovery == nullptr && known.failure.ok()) {
    absl::Notification fetched;
    issuer_->FetchSoon([&] { fetched.Notify(); });
    fetched.WaitForNotification();
    known = issuer_->known();
  }
  if (known.discovery != nullptr) return known.discovery;
  RETURN_IF_ERROR(known.failure);
  return issuer_->Unavailable(absl::UnavailableError("it has not answered yet"));
}

absl::StatusOr<signon::TokenResponse> LoginFlows::Accept(const std::string& id_token,
                                                         const std::string& nonce) const {
  const std::optional<WebToken> token = WebToken::Parse(id_token);
  if (!token || token->issuer() != issuer_->settings().url) {
    return absl::UnauthenticatedError(absl::StrCat(
        "datum: the identity provider has sent no signed ID token of its own, of up to ",
        kWebTokenBytesMax, " bytes"));
  }
  absl::Notification fetched;
  verifier_->FetchKey(id_token, [&] { fetched.Notify(); });
  fetched.WaitForNotification();
  ASSIGN_OR_RETURN(const store::Caller caller, verifier_->CallerOf(id_token).value());
  if (!nonce.empty() && token->nonce() != nonce) {
    return absl::UnauthenticatedError("datum: the ID token has the nonce of another login");
  }
  signon::TokenResponse response;
  response.set_token(id_token);
  response.set_expires_in_seconds(PositiveSeconds(token->expires_at() - verifier_->UnixSeconds()));
  response.set_user(caller.user);
  response.mutable_roles()->Assign(caller.outside_roles.begin(), caller.outside_roles.end());
  return response;
}

}  // namespace server::oidc
