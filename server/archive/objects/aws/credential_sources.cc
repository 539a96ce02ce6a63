// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/aws/credential_sources.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "base/http_client/url_text.h"
#include "base/status.h"
#include "base/text_file.h"
#include "nlohmann/json.hpp"
#include "server/archive/objects/aws/answer.h"
#include "server/archive/objects/aws/settings.h"

namespace server::aws {
namespace {

constexpr size_t kTokenBytesMax = 64 << 10;
constexpr base::Duration kServicePatience = std::chrono::seconds(5);

struct WebIdentity {
  std::string token_file;
  std::string role;
  std::string session;
};

absl::StatusOr<Credentials> Checked(const std::string& source, absl::StatusOr<Credentials> found) {
  if (found.ok() && (found->key_id.empty() || found->secret.empty())) {
    found = absl::PermissionDeniedError("the key's id or its secret is missing");
  }
  if (found.ok() && !std::ranges::all_of(found->key_id + found->token, absl::ascii_isgraph)) {
    found = absl::PermissionDeniedError("the key's id or the token has an invalid character");
  }
  if (found.ok()) return found;
  absl::Status error = Named("credentials from " + source, found.status());
  if (absl::IsUnavailable(error) || absl::IsCancelled(error)) return error;
  // A missing file must not look like a missing object.
  return absl::PermissionDeniedError(error.message());
}

absl::StatusOr<Credentials> AskSts(http_client::Client* http, const std::string& region,
                                   const WebIdentity& identity) {
  if (identity.role.empty()) return absl::PermissionDeniedError("the ARN of the role is not set");
  ASSIGN_OR_RETURN(std::string token, base::ReadTextFile(identity.token_file, kTokenBytesMax));
  absl::StripAsciiWhitespace(&token);
  const std::string form = http_client::EncodeQuery(
      {{"Action", "AssumeRoleWithWebIdentity"},
       {"Version", "2011-06-15"},
       {"RoleArn", identity.role},
       {"RoleSessionName", identity.session.empty() ? "datum" : identity.session},
       {"WebIdentityToken", token}});
  ASSIGN_OR_RETURN(Profile profile, ReadProfile());
  profile.emplace("endpoint_url", "https://" + HostOf("sts", region));
  const http_client::Request request = {
      .method = "POST",
      .url = Variable({"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"}, profile["endpoint_url"]),
      .body = form,
      .patience = kServicePatience,
      .response_bytes_max = kTokenBytesMax};
  ASSIGN_OR_RETURN(const auto response, http->Send(request));
  RETURN_IF_ERROR(StatusOf(response, token));
  pugi::xml_document document;
  ASSIGN_OR_RETURN(const auto root,
                   ParseAnswer(response.body, "AssumeRoleWithWebIdentityResponse", &document));
  const pugi::xml_node found = root.child("AssumeRoleWithWebIdentityResult").child("Credentials");
  return Credentials{found.child_value("AccessKeyId"), found.child_value("SecretAccessKey"),
                     found.child_value("SessionToken"), UnixMsOf(found.child_value("Expiration"))};
}

absl::StatusOr<std::string> GetMetadata(http_client::Client* http, const char* method,
                                        const std::string& path, const std::string& header) {
  const std::string service =
      Variable({"AWS_EC2_METADATA_SERVICE_ENDPOINT"}, "http://169.254.169.254");
  const http_client::Request request = {
      .method = method,
      .url = absl::StrCat(absl::StripSuffix(service, "/"), "/latest/", path),
      .headers = {header},
      .may_use_proxy = false,
      .patience = kServicePatience,
      .response_bytes_max = kTokenBytesMax};
  ASSIGN_OR_RETURN(const auto response, http->Send(request));
  if (!response.ok()) return Named(path, ErrorOf(response.status, {}, ""));
  return std::string(absl::StripAsciiWhitespace(response.body));
}

Credentials CredentialsInJson(const std::string& text) {
  const auto json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  const auto field = [&](const char* name) {
    const auto found = json.find(name);
    return found != json.end() && found->is_string() ? found->get<std::string>() : "";
  };
  return Credentials{field("AccessKeyId"), field("SecretAccessKey"), field("Token"),
                     UnixMsOf(field("Expiration"))};
}

// IMDSv2.
absl::StatusOr<Credentials> AskInstance(http_client::Client* http) {
  if (absl::EqualsIgnoreCase(Variable({"AWS_EC2_METADATA_DISABLED"}), "true")) {
    return absl::PermissionDeniedError("AWS_EC2_METADATA_DISABLED is set");
  }
  ASSIGN_OR_RETURN(const auto token, GetMetadata(http, "PUT", "api/token",
                                                 "X-aws-ec2-metadata-token-ttl-seconds: 60"));
  const std::string header = "X-aws-ec2-metadata-token: " + token;
  const std::string roles = "meta-data/iam/security-credentials/";
  ASSIGN_OR_RETURN(const auto role, GetMetadata(http, "GET", roles, header));
  ASSIGN_OR_RETURN(const auto text, GetMetadata(http, "GET", roles + role, header));
  return CredentialsInJson(text);
}

absl::StatusOr<Credentials> AskContainerAgent(http_client::Client* http,
                                              const std::string& relative_uri,
                                              const std::string& full_uri) {
  http_client::Request request = {.patience = kServicePatience,
                                  .response_bytes_max = kTokenBytesMax};
  ASSIGN_OR_RETURN(request.url, ContainerEndpoint(relative_uri, full_uri));
  request.may_use_proxy = request.url.starts_with("https:");
  std::string token = Variable({"AWS_CONTAINER_AUTHORIZATION_TOKEN"});
  // Kubernetes replaces the file before its token expires.
  if (const auto file = Variable({"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"}); !file.empty()) {
    ASSIGN_OR_RETURN(token, base::ReadTextFile(file, kTokenBytesMax));
    absl::StripAsciiWhitespace(&token);
  }
  if (!token.empty()) request.headers = {"Authorization: " + token};
  ASSIGN_OR_RETURN(const auto response, http->Send(request));
  if (!response.ok()) return ErrorOf(response.status, {}, "");
  return CredentialsInJson(response.body);
}

// Skipping to the next source would sign as an identity that the operator has not chosen.
absl::Status Unsupported(const std::string& source) {
  return absl::PermissionDeniedError(
      absl::StrCat("credentials by ", source, " are not supported; use keys or a web identity"));
}

// The hosts that AWS's SDKs allow: loopback, and the agents of ECS and EKS.
bool IsLocalAgent(const std::string& host) {
  if (in_addr address = {}; inet_pton(AF_INET, host.c_str(), &address) == 1) {
    return host.starts_with("127.") || host == "169.254.170.2" || host == "169.254.170.23";
  }
  return host == "localhost" || host == "[::1]" || host == "[fd00:ec2::23]";
}

// Does not strip "user@", so that a URI with a user matches no allowed host.
std::string WithoutPort(absl::string_view authority) {
  const size_t colon = authority.rfind(':');
  const bool has_port = std::ranges::all_of(authority.substr(colon + 1), absl::ascii_isdigit);
  return absl::AsciiStrToLower(has_port ? authority.substr(0, colon) : authority);
}

}  // namespace

absl::StatusOr<std::string> ContainerEndpoint(const std::string& relative_uri,
                                              const std::string& full_uri) {
  if (relative_uri.starts_with('/')) return "http://169.254.170.2" + relative_uri;
  if (!relative_uri.empty()) {
    return absl::PermissionDeniedError("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must begin with /");
  }
  if (full_uri.starts_with("https://")) return full_uri;
  absl::string_view rest = full_uri;
  if (absl::ConsumePrefix(&rest, "http://") &&
      IsLocalAgent(WithoutPort(rest.substr(0, rest.find_first_of("/?"))))) {
    return full_uri;
  }
  return absl::PermissionDeniedError(
      "AWS_CONTAINER_CREDENTIALS_FULL_URI must use https, loopback, or the agent of ECS or EKS");
}

absl::StatusOr<Credentials> FindCredentials(http_client::Client* http, const std::string& region,
                                            bool may_ask_instance) {
  Credentials keys = {Variable({"AWS_ACCESS_KEY_ID"}), Variable({"AWS_SECRET_ACCESS_KEY"}),
                      Variable({"AWS_SESSION_TOKEN"})};
  if (keys != Credentials{}) return Checked("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", keys);
  WebIdentity web = {Variable({"AWS_WEB_IDENTITY_TOKEN_FILE"}), Variable({"AWS_ROLE_ARN"}),
                     Variable({"AWS_ROLE_SESSION_NAME"})};
  if (!web.token_file.empty()) return Checked("STS", AskSts(http, region, web));

  absl::StatusOr<Profile> read = ReadProfile();
  if (!read.ok()) return Checked("the profile", read.status());
  Profile& profile = *read;
  web = {profile["web_identity_token_file"], profile["role_arn"], profile["role_session_name"]};
  if (!web.token_file.empty()) return Checked("STS", AskSts(http, region, web));
  if (!web.role.empty()) return Unsupported("role_arn alone");
  keys = {profile["aws_access_key_id"], profile["aws_secret_access_key"],
          profile["aws_session_token"]};
  if (keys != Credentials{}) return Checked("the profile", keys);

  for (const char* setting : {"credential_process", "sso_session", "sso_start_url"}) {
    if (profile.contains(setting)) return Unsupported(setting);
  }
  const std::string relative_uri = Variable({"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"});
  const std::string full_uri = Variable({"AWS_CONTAINER_CREDENTIALS_FULL_URI"});
  if (!relative_uri.empty() || !full_uri.empty()) {
    return Checked("the container's agent", AskContainerAgent(http, relative_uri, full_uri));
  }
  if (may_ask_instance) return Checked("the metadata service", AskInstance(http));
  return absl::PermissionDeniedError(
      "no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
      "AWS_SHARED_CREDENTIALS_FILE or AWS_WEB_IDENTITY_TOKEN_FILE, or allow instance credentials");
}

}  // namespace server::aws
