// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/provider_form.h"

#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/status.h"
#include "base/utf8.h"
#include "server/auth/oidc/json_fields.h"

namespace server::oidc {
namespace {

enum class ClientProof { kInForm, kBasicAndId, kOnlyBasic };

// Discovery does not tell which proof a provider takes. Dex reads a device's secret only from the
// form, and does not say so. Okta refuses the client id beside Basic, but others need it.
std::vector<ClientProof> ProofsToTry(const Discovery& discovery, const std::string& url,
                                     bool has_secret) {
  using enum ClientProof;
  if (!has_secret || !discovery.takes_basic_auth) return {kInForm};
  if (url == discovery.device_url) return {kInForm, kBasicAndId, kOnlyBasic};
  return {kBasicAndId, kOnlyBasic, kInForm};
}

// RFC 6749, section 2.3.1: both parts are encoded as in a form first.
std::string BasicCredentials(const std::string& id, const std::string& secret) {
  std::string pair = http_client::EncodeQuery({{id, secret}});
  pair[pair.find('=')] = ':';
  return absl::Base64Escape(pair);
}

// Some providers repeat the request in their reason, and errors reach the logs.
std::string WithoutSecrets(const std::string& reason, const http_client::Query& sent) {
  constexpr size_t kReasonBytesMax = 400;
  std::vector<std::pair<std::string, const char*>> masks;
  for (const auto& [name, value] : sent) {
    if (name == "scope" || name == "grant_type" || name == "redirect_uri") continue;
    masks.emplace_back(value, "***");
    masks.emplace_back(http_client::EncodeQuery({{"a", value}}).substr(2), "***");
  }
  return base::Printable(base::AsUtf8(absl::StrReplaceAll(reason, masks), kReasonBytesMax));
}

absl::StatusOr<ProviderAnswer> PostOnce(Issuer* issuer, const std::string& url,
                                        http_client::Query form, ClientProof proof,
                                        const std::string& id, const std::string& secret) {
  http_client::Request request = {
      .method = "POST",
      .url = url,
      .headers = {"Content-Type: application/x-www-form-urlencoded", "Accept: application/json"}};
  http_client::Query secrets = form;
  secrets.insert({{"secret", secret}, {"basic", BasicCredentials(id, secret)}});
  if (proof != ClientProof::kOnlyBasic) form["client_id"] = id;
  if (proof != ClientProof::kInForm) {
    request.headers.push_back("Authorization: Basic " + secrets["basic"]);
  } else if (!secret.empty()) {
    form["client_secret"] = secret;
  }
  const std::string body = http_client::EncodeQuery(form);
  request.body = body;
  ASSIGN_OR_RETURN(http_client::Response response, issuer->Send(std::move(request)));
  const Json json = ParseJson(response.body);
  ProviderAnswer answer = {response.body, TextOf(json, "error")};
  if (response.status == 401 && answer.error.empty() && proof == ClientProof::kInForm &&
      !secret.empty())
    answer.error = "invalid_client";
  // A provider that is only overloaded must not end anybody's login.
  const bool is_refusal = response.status == 429
                              ? answer.error == "slow_down"
                              : response.status / 100 == 4 && !answer.error.empty();
  if (!response.ok() && !is_refusal)
    return absl::UnavailableError(absl::StrCat(url, " answers with HTTP ", response.status));
  if (answer.error.empty()) return answer;
  const std::string reason = WithoutSecrets(TextOf(json, "error_description"), secrets);
  answer.refusal = absl::UnauthenticatedError(
      absl::StrCat("datum: the identity provider refuses: ", Excerpt(answer.error),
                   reason.empty() ? "" : ": ", reason));
  return answer;
}

}  // namespace

absl::StatusOr<ProviderAnswer> PostForm(Issuer* issuer, const Discovery& discovery,
                                        LoginClient client, const std::string& url,
                                        const http_client::Query& form) {
  const IssuerSettings& settings = issuer->settings();
  const bool is_second = client == LoginClient::kDevice && !settings.device_client_id.empty();
  const std::string& id = is_second ? settings.device_client_id : settings.client_id;
  const std::string& file =
      is_second ? settings.device_client_secret_file : settings.client_secret_file;
  const absl::StatusOr<std::string> secret = file.empty() ? std::string() : ReadSecret(file);
  if (!secret.ok()) return issuer->Unavailable(secret.status());
  ProviderAnswer first;
  for (const ClientProof proof : ProofsToTry(discovery, url, !secret->empty())) {
    absl::StatusOr<ProviderAnswer> answer = PostOnce(issuer, url, form, proof, id, *secret);
    if (!answer.ok()) return issuer->Unavailable(answer.status());
    // These errors do not use up the grant, so the next proof can be tried.
    if (answer->error != "invalid_request" && !answer->error.ends_with("_client")) return answer;
    if (first.error.empty()) first = *std::move(answer);
  }
  return first;
}

}  // namespace server::oidc
