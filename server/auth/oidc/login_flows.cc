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

std::string ScopeOf(const IssuerSettings& issuer, const Discovery& discovery) {
  std::set<std::string> scopes(issuer.scopes.begin(), issuer.scopes.end());
  if (scopes.empty()) {
    // Some providers refuse a scope that they do not know.
    for (const char* usual : {"email", "profile", "groups", "offline_access"}) {
      if (std::ranges::count(discovery.scopes, usual) > 0) scopes.insert(usual);
    }
  }
  scopes.insert("openid");
  return absl::StrJoin(scopes, " ");
}

// RFC 6749, section 2.3.1: both parts are encoded as in a form first.
std::string BasicAuthorization(const std::string& id, const std::string& secret) {
  std::string pair = http_client::EncodeQuery({{id, secret}});
  pair[pair.find('=')] = ':';
  return "Authorization: Basic " + absl::Base64Escape(pair);
}

absl::Status NotOffered(const char* what) {
  return absl::FailedPreconditionError(
      absl::StrCat("datum: the identity provider offers no ", what));
}

// The description stays out of it if the request had a secret: some providers repeat that there,
// and errors reach the logs.
absl::Status RefusalIn(const Json& answer, bool with_description) {
  const std::string error = TextOf(answer, "error");
  if (error.empty()) return absl::OkStatus();
  const std::string description = with_description ? TextOf(answer, "error_description") : "";
  return absl::UnauthenticatedError(
      absl::StrCat("datum: the identity provider refuses: ", Excerpt(error),
                   description.empty() ? "" : ": ", Excerpt(description)));
}

absl::StatusOr<Query> FormOf(const signon::TokenRequest& request) {
  if (!request.refresh_token().empty()) {
    return Query{{"grant_type", "refresh_token"}, {"refresh_token", request.refresh_token()}};
  }
  if (!request.device_code().empty()) {
    return Query{{"grant_type", "urn:ietf:params:oauth:grant-type:device_code"},
                 {"device_code", request.device_code()}};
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
  // The member draws and hashes, because browsers give SHA-256 only to pages with TLS.
  signon::BeginCodeResponse response;
  response.set_state(Unguessable());
  signon::CodeGrant* const grant = response.mutable_grant();
  grant->set_redirect_uri(request.redirect_uri());
  grant->set_verifier(Unguessable());
  grant->set_nonce(Unguessable());
  base::Sha256 challenge;
  challenge.Add(grant->verifier());
  const Query query = {{"response_type", "code"},
                       {"client_id", issuer_->settings().client_id},
                       {"redirect_uri", grant->redirect_uri()},
                       {"scope", ScopeOf(issuer_->settings(), *discovery)},
                       {"state", response.state()},
                       {"nonce", grant->nonce()},
                       {"code_challenge", absl::WebSafeBase64Escape(challenge.Finish())},
                       {"code_challenge_method", "S256"}};
  response.set_url(
      absl::StrCat(url, absl::StrContains(url, '?') ? "&" : "?", http_client::EncodeQuery(query)));
  return response;
}

absl::StatusOr<signon::BeginDeviceResponse> LoginFlows::BeginDevice(
    const signon::BeginDeviceRequest&) const {
  ASSIGN_OR_RETURN(const auto discovery, Discover());
  if (discovery->device_url.empty()) return NotOffered("device_authorization_endpoint with https");
  const Query form = {{"scope", ScopeOf(issuer_->settings(), *discovery)}};
  ASSIGN_OR_RETURN(const std::string text, Post(*discovery, discovery->device_url, form));
  const Json answer = ParseJson(text);
  RETURN_IF_ERROR(RefusalIn(answer, /*with_description=*/true));
  signon::BeginDeviceResponse response;
  response.set_device_code(TextOf(answer, "device_code"));
  response.set_user_code(TextOf(answer, "user_code"));
  response.set_url(TextOf(answer, "verification_uri_complete"));
  if (response.url().empty()) response.set_url(TextOf(answer, "verification_uri"));
  if (response.device_code().empty() || !IsProtectedUrl(response.url())) {
    return NotOffered("device_code, or no verification_uri with https");
  }
  response.set_expires_in_seconds(PositiveSeconds(NumberOf(answer, "expires_in").value_or(600)));
  // RFC 8628, section 3.2.
  response.set_interval_seconds(PositiveSeconds(NumberOf(answer, "interval").value_or(5)));
  return response;
}

absl::StatusOr<signon::TokenResponse> LoginFlows::Token(const signon::TokenRequest& request) const {
  ASSIGN_OR_RETURN(const Query form, FormOf(request));
  ASSIGN_OR_RETURN(const auto discovery, Discover());
  if (discovery->token_url.empty()) return NotOffered("token_endpoint with https");
  ASSIGN_OR_RETURN(const std::string text, Post(*discovery, discovery->token_url, form));
  const Json answer = ParseJson(text);
  signon::TokenResponse response;
  const std::string error = TextOf(answer, "error");
  if (request.has_device_code() && (error == "authorization_pending" || error == "slow_down")) {
    response.set_slow_down(error == "slow_down");
    return response;
  }
  RETURN_IF_ERROR(RefusalIn(answer, /*with_description=*/false));
  ASSIGN_OR_RETURN(response, Accept(TextOf(answer, "id_token"), request.code().nonce()));
  // Without a new one, the old one stays valid (RFC 6749, section 6).
  const std::string next = TextOf(answer, "refresh_token");
  response.set_refresh_token(next.empty() ? request.refresh_token() : next);
  return response;
}

absl::StatusOr<signon::RevokeResponse> LoginFlows::Revoke(
    const signon::RevokeRequest& request) const {
  ASSIGN_OR_RETURN(const auto discovery, Discover());
  if (discovery->revocation_url.empty()) return signon::RevokeResponse();
  const Query form = {{"token", request.refresh_token()}, {"token_type_hint", "refresh_token"}};
  ASSIGN_OR_RETURN(const std::string text, Post(*discovery, discovery->revocation_url, form));
  RETURN_IF_ERROR(RefusalIn(ParseJson(text), /*with_description=*/false));
  return signon::RevokeResponse();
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

absl::StatusOr<std::string> LoginFlows::Post(const Discovery& discovery, const std::string& url,
                                             Query form) const {
  const IssuerSettings& settings = issuer_->settings();
  http_client::Request request = {
      .method = "POST",
      .url = url,
      .headers = {"Content-Type: application/x-www-form-urlencoded", "Accept: application/json"}};
  form["client_id"] = settings.client_id;
  if (!settings.client_secret_file.empty()) {
    const absl::StatusOr<std::string> secret = ReadSecret(settings.client_secret_file);
    if (!secret.ok()) return issuer_->Unavailable(secret.status());
    if (discovery.takes_basic_auth) {
      request.headers.push_back(BasicAuthorization(settings.client_id, *secret));
    } else {
      form["client_secret"] = *secret;
    }
  }
  const std::string body = http_client::EncodeQuery(form);
  request.body = body;
  absl::StatusOr<http_client::Response> response = issuer_->Send(std::move(request));
  if (!response.ok()) return issuer_->Unavailable(response.status());
  // A provider that is only overloaded must not end anybody's login.
  const std::string error = TextOf(ParseJson(response->body), "error");
  const bool is_refusal = response->status == 429 ? error == "slow_down"
                                                  : response->status / 100 == 4 && !error.empty();
  if (response->ok() || is_refusal) return std::move(response->body);
  return issuer_->Unavailable(
      absl::UnavailableError(absl::StrCat(url, " answers with HTTP ", response->status)));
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
