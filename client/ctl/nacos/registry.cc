// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/nacos/registry.h"

#include <algorithm>
#include <chrono>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/status.h"

namespace client {
namespace {

using server::nacos::Json;

constexpr char kInstancePath[] = "/v1/ns/instance";
constexpr size_t kListBytesMax = 16 << 20;

http_client::Query AddressOf(const std::string& service, const Registry::Instance& instance) {
  return {{"serviceName", service},
          {"ip", instance.ip},
          {"port", std::to_string(instance.port)},
          {"clusterName", instance.cluster},
          {"ephemeral", instance.ephemeral ? "true" : "false"}};
}

}  // namespace

absl::StatusOr<std::string> Registry::Send(const char* method, const char* path, const Query& query,
                                           const std::string& token) {
  const std::string form = http_client::EncodeQuery(query);
  http_client::Request request = {
      .method = method, .patience = std::chrono::seconds(5), .response_bytes_max = kListBytesMax};
  const bool has_body = request.method == "POST";
  if (has_body) {
    request.body = form;
    request.headers.emplace_back("Content-Type: application/x-www-form-urlencoded");
  }
  if (!token.empty()) request.headers.push_back("Authorization: Bearer " + token);
  absl::StatusOr<http_client::Response> response;
  for (size_t tried = 0, first = url_; tried < options_.urls.size(); ++tried) {
    const size_t index = (first + tried) % options_.urls.size();
    const absl::string_view url = absl::StripSuffix(options_.urls[index], "/");
    request.url = absl::StrCat(url, std::ranges::count(url, '/') == 2 ? "/nacos" : "", path,
                               has_body ? "" : "?" + form);
    response = http_.Send(request);
    if (!response.ok() || response->status > 500) continue;
    url_ = index;
    break;
  }
  if (!response.ok() || response->status > 500)
    recovered_at_ = base::SystemClock().Now() + std::chrono::minutes(1);
  if (!response.ok())
    return absl::UnavailableError(
        absl::StrCat("no answer from ", name(), ": ", response.status().message()));
  if (response->ok()) return std::move(response->body);
  // The body is left out, because an error page may repeat the request.
  const std::string text =
      absl::StrCat(name(), " answers ", method, " ", path, " with the status ", response->status);
  if (response->status == 401 || response->status == 403)
    return absl::PermissionDeniedError(text + ". Check the user, its password and its rights");
  if (response->status == 404) return absl::NotFoundError(text);
  return response->status > 500 ? absl::UnavailableError(text)
                                : absl::FailedPreconditionError(text);
}

absl::StatusOr<std::string> Registry::Token(const std::string& refused) {
  const std::lock_guard lock(mutex_);
  const base::TimePoint now = base::SystemClock().Now();
  // A missing right must not cost a check of the password for each call.
  if (options_.user.empty() || token_ != refused || now < log_in_at_) return token_;
  log_in_at_ = now + std::chrono::seconds(1);
  ASSIGN_OR_RETURN(const std::string body,
                   Send("POST", "/v1/auth/users/login",
                        {{"username", options_.user}, {"password", options_.password}}, ""));
  return token_ = Json::Parse(body).value_or(Json())["accessToken"].text;
}

absl::StatusOr<std::string> Registry::Call(const char* method, const char* path, Query query) {
  query["namespaceId"] = options_.namespace_id;
  ASSIGN_OR_RETURN(std::string token, Token(""));
  absl::StatusOr<std::string> body = Send(method, path, query, token);
  if (!absl::IsPermissionDenied(body.status())) return body;
  ASSIGN_OR_RETURN(token, Token(token));
  return Send(method, path, query, token);
}

absl::StatusOr<Json> Registry::Get(const char* path, Query query, const char* field) {
  ASSIGN_OR_RETURN(const std::string body, Call("GET", path, std::move(query)));
  const absl::StatusOr<Json> json = Json::Parse(body);
  if (json.ok() && !(*json)[field].name.empty()) return (*json)[field];
  return absl::FailedPreconditionError(
      absl::StrCat(name(), " answers ", path, " without ", field, ". ", json.status().message()));
}

absl::StatusOr<std::set<std::string>> Registry::Services(const std::string& group) {
  ASSIGN_OR_RETURN(const Json names,
                   Get("/v1/ns/service/list",
                       {{"groupName", group}, {"pageNo", "1"}, {"pageSize", "1000000"}}, "doms"));
  std::set<std::string> services;
  for (const Json& one : names.children) services.insert(absl::StrCat(group, "@@", one.text));
  return services;
}

absl::StatusOr<std::vector<Registry::Instance>> Registry::Instances(const std::string& service) {
  ASSIGN_OR_RETURN(const Json hosts,
                   Get("/v1/ns/instance/list", {{"serviceName", service}}, "hosts"));
  std::vector<Instance> instances;
  for (const Json& host : hosts.children) {
    ASSIGN_OR_RETURN(instances.emplace_back(), Instance::Of(host));
  }
  return instances;
}

absl::Status Registry::Find(const std::string& service, const Instance& instance) {
  return Call("GET", kInstancePath, AddressOf(service, instance)).status();
}

absl::Status Registry::Register(const std::string& service, const Instance& instance) {
  Query query = AddressOf(service, instance);
  query.insert({{"weight", server::nacos::JsonNumber(instance.weight)},
                {"metadata", server::nacos::EncodeMetadata(instance.metadata)}});
  return Call("POST", kInstancePath, std::move(query)).status();
}

absl::Status Registry::Beat(const std::string& service, const Instance& instance) {
  return Call("PUT", "/v1/ns/instance/beat", AddressOf(service, instance)).status();
}

absl::Status Registry::Deregister(const std::string& service, const Instance& instance) {
  return Call("DELETE", kInstancePath, AddressOf(service, instance)).status();
}

absl::Status Registry::DeleteOperatorMetadata(const std::string& service, const Instance& instance,
                                              const server::nacos::Metadata& metadata) {
  server::nacos::JsonObject address;
  address.Text("ip", instance.ip)
      .Number("port", instance.port)
      .Text("clusterName", instance.cluster);
  return Call("DELETE", "/v1/ns/instance/metadata/batch",
              {{"serviceName", service},
               {"consistencyType", instance.ephemeral ? "ephemeral" : "persist"},
               {"instances", "[" + address.Finish() + "]"},
               {"metadata", server::nacos::EncodeMetadata(metadata)}})
      .status();
}

}  // namespace client
