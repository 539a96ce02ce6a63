// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/nacos/registry.h"

#include <tuple>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "common/nacos/layout.h"

namespace client {
namespace {

using nacos::Json;

constexpr char kInstancePath[] = "/v1/ns/instance";
constexpr char kV3InstancePath[] = "/v3/admin/ns/instance";

void AddInstances(const Json& hosts, std::vector<Registry::Instance>* instances,
                  std::vector<absl::Status>* left_out) {
  for (const Json& host : hosts.children) {
    absl::StatusOr<Registry::Instance> instance = Registry::Instance::Of(host);
    if (!instance.ok()) {
      Registry::Instance named = {.ip = host["ip"].text, .cluster = host["clusterName"].text};
      if (!absl::SimpleAtoi(host["port"].text, &named.port)) named.port = 0;
      left_out->push_back(AboutInstance(named, instance.status()));
      continue;
    }
    nacos::Metadata& metadata = instances->emplace_back(*std::move(instance)).metadata;
    if (host["disabledItself"].text == "true" && !metadata.contains(kCopyMark))
      metadata[kOfflineMark] = kByItself;
    // Datum lists hidden copies again once this instance has left, so the mirror must know them.
    AddInstances(host["hiddenCopies"], instances, left_out);
  }
}

http_client::Query AddressOf(const std::string& service, const Registry::Instance& instance) {
  return {{"serviceName", service},
          {"ip", instance.ip},
          {"port", std::to_string(instance.port)},
          {"clusterName", instance.cluster},
          {"ephemeral", instance.ephemeral ? "true" : "false"}};
}

// Adds onlyCopy, so that Datum leaves a real persistent instance alone. Nacos ignores it.
http_client::Query AddressOfCopy(const std::string& service, const Registry::Instance& copy) {
  http_client::Query query = AddressOf(service, copy);
  if (!copy.ephemeral) query[nacos::kOnlyCopyName] = "true";
  return query;
}

}  // namespace

absl::Status AboutInstance(const Registry::Instance& instance, const absl::Status& failure) {
  return {failure.code(), absl::StrCat(instance.UrlHost(), ":", instance.port, " in the cluster ",
                                       instance.cluster, ": ", failure.message())};
}

absl::StatusOr<std::string> Registry::Call(const char* method, const char* v1_path,
                                           const char* v3_path, Query query) {
  query["namespaceId"] = namespace_id_;
  query[nacos::kMirrorName] = "true";
  if (is_v3_ && query.contains("serviceName")) {
    std::tie(query["groupName"], query["serviceName"]) = std::pair<std::string, std::string>(
        absl::StrSplit(query["serviceName"], absl::MaxSplits("@@", 1)));
  }
  NacosHttp::Route route = {is_v3_ ? v3_path : v1_path, "", method,
                            http_client::EncodeQuery(query)};
  if (route.method != "POST") route.path += "?" + std::exchange(route.form, "");
  int status = 0;
  absl::StatusOr<std::string> body = http_.Call(route, &status);
  // Nacos 3.0 serves only the clients' routes of version 1.
  if (status == 410) has_gone_route_ = true;
  if (status > 501) return absl::UnavailableError(body.status().message());
  if (status == 429) return absl::ResourceExhaustedError(body.status().message());
  if (status == 400) return absl::InvalidArgumentError(body.status().message());
  return status == 404 || status == 410 || status == 501
             ? absl::NotFoundError(body.status().message())
             : body;
}

absl::StatusOr<Json> Registry::Get(const char* v1_path, const char* v1_field, const char* v3_path,
                                   Query query) {
  const char* const field = is_v3_ ? "data" : v1_field;
  ASSIGN_OR_RETURN(const std::string body, Call("GET", v1_path, v3_path, std::move(query)));
  const absl::StatusOr<Json> json = Json::Parse(body);
  if (json.ok() && !(*json)[field].name.empty() && (!is_v3_ || (*json)["code"].text == "0"))
    return (*json)[field];
  return absl::FailedPreconditionError(absl::StrCat(http_.name(), " answers ",
                                                    is_v3_ ? v3_path : v1_path, " without ", field,
                                                    ". ", json.status().message()));
}

absl::StatusOr<std::set<std::string>> Registry::Services(const std::string& group) {
  if (has_gone_route_.exchange(false)) is_v3_ = true;
  const bool was_v3 = is_v3_;
  auto services = ServicesOfVersion(group);
  if (!absl::IsNotFound(services.status()) && !absl::IsPermissionDenied(services.status()))
    return services;
  is_v3_ = !was_v3;
  auto others = ServicesOfVersion(group);
  if (others.ok()) return others;
  is_v3_ = was_v3;
  return absl::IsPermissionDenied(others.status()) && absl::IsNotFound(services.status())
             ? others
             : services;
}

absl::StatusOr<std::set<std::string>> Registry::ServicesOfVersion(const std::string& group) {
  // Json::Parse takes about 14,000 services of version 3.
  ASSIGN_OR_RETURN(const Json page, Get("/v1/ns/service/list", "doms", "/v3/admin/ns/service/list",
                                        {{"groupName", group},
                                         {"groupNameParam", group},
                                         {"pageNo", "1"},
                                         {"pageSize", "1000000"}}));
  std::set<std::string> services;
  for (const Json& one : (is_v3_ ? page["pageItems"] : page).children) {
    if (!is_v3_ || one["groupName"].text == group)
      services.insert(absl::StrCat(group, "@@", (is_v3_ ? one["name"] : one).text));
  }
  return services;
}

// Nacos's lists for operators have one cluster each.
absl::StatusOr<std::vector<Registry::Instance>> Registry::AllInstances(
    const std::string& service, std::vector<absl::Status>* left_out) {
  std::vector<Instance> instances;
  const auto found =
      Get("/v1/ns/service", "clusters", "/v3/admin/ns/service", {{"serviceName", service}});
  // An unknown service gets the status 400, which can have other causes too.
  if (is_v3_ && absl::IsInvalidArgument(found.status())) {
    ASSIGN_OR_RETURN(const auto known, ServicesOfVersion(service.substr(0, service.find("@@"))));
    if (!known.contains(service)) return instances;
  }
  RETURN_IF_ERROR(found.status());
  for (const Json& cluster : (is_v3_ ? (*found)["clusterMap"] : *found).children) {
    ASSIGN_OR_RETURN(const Json hosts,
                     Get("/v1/ns/catalog/instances", "list", "/v3/admin/ns/instance/list",
                         {{"serviceName", service},
                          {"clusterName", is_v3_ ? cluster.name : cluster["name"].text},
                          {"pageNo", "1"},
                          {"pageSize", "1000000"}}));
    AddInstances(hosts, &instances, left_out);
  }
  return instances;
}

absl::StatusOr<std::vector<Registry::Instance>> Registry::Instances(
    const std::string& service, std::vector<absl::Status>* left_out) {
  auto all = AllInstances(service, left_out);
  // A cluster may just have lost its last instance.
  if (is_v3_) return absl::IsNotFound(all.status()) ? AllInstances(service, left_out) : all;
  // The list for clients lacks offline instances, so do not use it after a transient failure.
  if (all.ok() ? !all->empty()
               : absl::IsUnavailable(all.status()) || absl::IsResourceExhausted(all.status()))
    return all;
  ASSIGN_OR_RETURN(const Json hosts, Get("/v1/ns/instance/list", "hosts",
                                         "/v3/admin/ns/instance/list", {{"serviceName", service}}));
  std::vector<Instance> instances;
  AddInstances(hosts, &instances, left_out);
  return instances;
}

absl::Status Registry::Find(const std::string& service, const Instance& instance) {
  return Call("GET", kInstancePath, kV3InstancePath, AddressOf(service, instance)).status();
}

absl::Status Registry::Register(const std::string& service, const Instance& instance) {
  Query query = AddressOfCopy(service, instance);
  query.insert({{"weight", nacos::JsonNumber(instance.weight)},
                {"enabled", instance.enabled ? "true" : "false"},
                {"metadata", nacos::EncodeMetadata(instance.metadata)}});
  absl::Status sent = Call("POST", kInstancePath, kV3InstancePath, std::move(query)).status();
  if (is_datum() || !absl::IsInvalidArgument(sent)) return sent;
  return absl::InvalidArgumentError(absl::StrCat(
      sent.message(),
      ". Nacos takes 1024 characters of metadata, with the marks of a copy, no space or Chinese "
      "character in the name of a service, only letters, digits and - in that of a cluster, and no "
      "service with both ephemeral and persistent instances"));
}

absl::Status Registry::Beat(const std::string& service, const Instance& instance) {
  Query query = AddressOf(service, instance);
  query["heartBeat"] = "true";
  return Call(is_v3_ ? "POST" : "PUT", "/v1/ns/instance/beat", "/v3/client/ns/instance",
              std::move(query))
      .status();
}

absl::Status Registry::Override(const std::string& service, const Instance& instance,
                                std::optional<double> weight, std::optional<bool> enabled) {
  Query query = AddressOf(service, instance);
  // Nacos resets a field that an operator leaves out.
  const bool names_all = !is_datum();
  if (is_datum() && enabled == true) query[nacos::kEndsSwitchName] = "true";
  if (weight || names_all) query["weight"] = nacos::JsonNumber(weight.value_or(instance.weight));
  if (enabled || names_all)
    query["enabled"] = enabled.value_or(instance.enabled) ? "true" : "false";
  return Call(is_v3_ ? "PUT" : "PATCH", kInstancePath, "/v3/admin/ns/instance/partial",
              std::move(query))
      .status();
}

absl::Status Registry::Deregister(const std::string& service, const Instance& instance) {
  return Call("DELETE", kInstancePath, kV3InstancePath, AddressOfCopy(service, instance)).status();
}

absl::Status Registry::DeleteOperatorMetadata(const std::string& service, const Instance& instance,
                                              nacos::Metadata metadata) {
  nacos::JsonObject address;
  address.Text("ip", instance.ip)
      .Number("port", instance.port)
      .Text("clusterName", instance.cluster);
  // Only the names count, and Nacos limits the length of the whole.
  for (auto& [name, value] : metadata) value.clear();
  return Call("DELETE", "/v1/ns/instance/metadata/batch", "/v3/admin/ns/instance/metadata/batch",
              {{"serviceName", service},
               {"consistencyType", instance.ephemeral ? "ephemeral" : "persist"},
               {"instances", "[" + address.Finish() + "]"},
               {"metadata", nacos::EncodeMetadata(metadata)}})
      .status();
}

}  // namespace client
