// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/nacos/nacos_http.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/http_client/url_text.h"
#include "base/status.h"
#include "client/ctl/password.h"
#include "common/nacos/exports/zip_file.h"
#include "common/nacos/json.h"

namespace client {

absl::Status NacosServer::CompleteUser() {
  if (const size_t colon = user.find(':'); colon != user.npos) {
    password = user.substr(colon + 1);
    user.resize(colon);
  } else if (!user.empty()) {
    ASSIGN_OR_RETURN(password, AskPassword(user + " in Nacos"));
  }
  return absl::OkStatus();
}

std::string ProblemOfNacosUrl(const std::string& url) {
  const bool is_http = url.starts_with("http://") || url.starts_with("https://");
  if (is_http && url.find_first_of("@?#, ") == url.npos) return "";
  return "the URL must be like http://host:8848. Give the user with --nacos-user";
}

absl::StatusOr<http_client::Response> NacosHttp::Send(const std::string& context,
                                                      const std::string& path,
                                                      http_client::Request request) {
  absl::StatusOr<http_client::Response> response;
  for (size_t tried = 0, first = url_; tried < server_.urls.size(); ++tried) {
    const size_t index = (first + tried) % server_.urls.size();
    const absl::string_view url = absl::StripSuffix(server_.urls[index], "/");
    request.url = absl::StrCat(url, std::ranges::count(url, '/') == 2 ? context : "", path);
    response = http_.Send(request);
    if (!response.ok() || response->status > 501) continue;
    url_ = index;
    return response;
  }
  recovered_at_ = base::SystemClock().Now() + std::chrono::minutes(1);
  if (response.ok()) return response;
  std::string cause(response.status().message());
  if (absl::StrContains(cause, "more than")) return absl::ResourceExhaustedError(cause);
  if (absl::StrContains(cause, "certificate")) cause = "its certificate is not trusted: " + cause;
  if (absl::StrContains(cause, "does not answer"))
    cause = "it has not answered within " + absl::FormatDuration(server_.timeout);
  return absl::UnavailableError(absl::StrCat("no answer from ", name(), ": ", cause));
}

absl::StatusOr<std::string> NacosHttp::CallWith(const std::string& token, const Route& route,
                                                int* status) {
  http_client::Request request = {
      .method = route.method,
      .body = route.form,
      .may_use_proxy = server_.may_use_proxy,
      .decompresses = true,
      .patience = absl::ToChronoMilliseconds(std::min(server_.timeout, absl::Hours(24))),
      .response_bytes_max = nacos::kZipBytesMax};
  if (!token.empty()) request.headers.push_back("Authorization: Bearer " + token);
  const char* const known = context_;
  std::string asked;
  for (const char* const context : {known != nullptr ? known : "/nacos", ""}) {
    for (const std::string& path : {route.path, route.v3_path}) {
      if (path.empty()) break;
      ASSIGN_OR_RETURN(http_client::Response response, Send(context, path, request));
      *status = response.status;
      if (response.ok()) context_ = context;
      if (response.ok()) return std::move(response.body);
      asked = path.substr(0, path.find('?'));
      if (*status != 404 && *status != 410) break;
    }
    if (known != nullptr || *status != 404 || !server_.may_try_root) break;
  }
  // The body is left out, because an error page may repeat the request.
  const std::string text =
      absl::StrCat(name(), " answers ", route.method, " ", asked, " with the status ", *status);
  if (*status != 401 && *status != 403) return absl::FailedPreconditionError(text);
  return absl::PermissionDeniedError(absl::StrCat(text, ". Check ",
                                                  name() == "Nacos" ? "--nacos-user" : "--user",
                                                  ", its password and its rights"));
}

absl::StatusOr<std::string> NacosHttp::Token(const std::string& refused, int* status) {
  const std::lock_guard lock(mutex_);
  const base::TimePoint now = base::SystemClock().Now();
  // A missing right must not cost a check of the password for each call.
  if (server_.user.empty() || token_ != refused || now < log_in_at_) return token_;
  log_in_at_ = now + std::chrono::seconds(1);
  const Route login = {
      "/v1/auth/users/login", "/v3/auth/user/login", "POST",
      http_client::EncodeQuery({{"username", server_.user}, {"password", server_.password}})};
  ASSIGN_OR_RETURN(const std::string body, CallWith("", login, status));
  return token_ = nacos::Json::Parse(body).value_or(nacos::Json())["accessToken"].text;
}

absl::StatusOr<std::string> NacosHttp::Call(const Route& route, int* status) {
  ASSIGN_OR_RETURN(const std::string token, Token("", status));
  absl::StatusOr<std::string> body = CallWith(token, route, status);
  if (!absl::IsPermissionDenied(body.status())) return body;
  ASSIGN_OR_RETURN(const std::string renewed, Token(token, status));
  return renewed == token ? body : CallWith(renewed, route, status);
}

}  // namespace client
