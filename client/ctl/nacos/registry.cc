// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/nacos/registry.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace client {
namespace {

using server::nacos::Json;

constexpr char kInstancePath[] = "/v1/ns/instance";

http_client::Query AddressOf(const std::string& service, const Registry::Instance& instance) {
  return {{"serviceName", service},
          {"ip", instance.ip},
          {"port", std::to_string(instance.port)},
          {"clusterName", instance.cluster},
          {"ephemeral", instance.ephemeral ? "true" : "false"}};
}

}  // namespace

absl::StatusOr<std::string> Registry::Call(const char* method, const char* path, Query query) {
  query["namespaceId"] = namespace_id_;
  NacosHttp::Route route = {path, "", method, http_client::EncodeQuery(query)};
  if (route.method != "POST") route.path += "?" + std::exchange(route.form, "");
  int status = 0;
  absl::StatusOr<std::string> body = http_.Call(route, &status);
  if (status > 500) return absl::UnavailableError(body.status().message());
  return status == 404 ? absl::NotFoundError(body.status().message()) : body;
}

absl::StatusOr<Json> Registry::Get(const char* path, Query query, const char* field) {
  ASSIGN_OR_RETURN(const std::string body, Call("GET", path, std::move(query)));
  const absl::StatusOr<Json> json = Json::Parse(body);
  if (json.ok() && !(*json)[field].name.empty()) return (*json)[field];
  return absl::FailedPreconditionError(absl::StrCat(http_.name(), " answers ", path, " without ",
                                                    field, ". ", json.status().message()));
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
