// SPDX-License-Identifier: Apache-2.0
//
// The HTTP routes for services and their settings.

#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/status.h"
#include "server/nacos/naming/naming.h"
#include "server/nacos/naming/parameters.h"
#include "server/nacos/naming/service_list.h"

namespace server::nacos {
namespace {

absl::StatusOr<ServiceRef> ExistingService(Naming* naming, const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ServiceId id, ServiceOf(request));
  ASSIGN_OR_RETURN(ServiceRef service, naming->cache.Ask(request.client(), id));
  if (!service->exists())
    return WithCodes(absl::InvalidArgumentError("service not found: " + id.FullName()), 400,
                     kServiceUnknown);
  return service;
}

absl::StatusOr<HttpAnswer> PutSettings(const HttpRequest& request, const ServiceId& id) {
  ServiceSettings settings;
  double& threshold = settings.protect_threshold;
  if (const std::string& text = request["protectThreshold"];
      !text.empty() && !(absl::SimpleAtod(text, &threshold) && threshold >= 0 && threshold <= 1)) {
    return absl::InvalidArgumentError("Param 'protectThreshold' is illegal, it must be 0 to 1");
  }
  if (!request["selector"].empty() &&
      Json::Parse(request["selector"]).value_or(Json())["type"].text != "none") {
    return absl::InvalidArgumentError("Param 'selector' is illegal, only the type none is served");
  }
  ASSIGN_OR_RETURN(settings.metadata, MetadataOf(request));
  ASSIGN_OR_RETURN(const std::string value, WithinLimit(settings.Encode()));
  RETURN_IF_ERROR(request.client()
                      .Ask<etcdserverpb::PutResponse>(
                          kPutMethod, PutOp(id.Prefix() + kSettingsSuffix, value).request_put())
                      .status());
  return OkFor(request);
}

absl::StatusOr<HttpAnswer> CreateService(Naming* naming, const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ServiceId id, ServiceOf(request));
  ASSIGN_OR_RETURN(const ServiceRef service, naming->cache.Ask(request.client(), id));
  if (service->exists())
    return WithCodes(absl::InvalidArgumentError("the service already exists: " + id.FullName()),
                     400, kServiceExists);
  return PutSettings(request, id);
}

absl::StatusOr<HttpAnswer> UpdateService(Naming* naming, const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ServiceRef service, ExistingService(naming, request));
  if (request.ApiVersion() == 1 && request["protectThreshold"].empty())
    return MissingParameter("protectThreshold");
  return PutSettings(request, service->id);
}

absl::StatusOr<HttpAnswer> DeleteService(Naming* naming, const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ServiceRef service, ExistingService(naming, request));
  if (!service->places.empty())
    return WithCodes(
        absl::InvalidArgumentError("the service still has instances: " + service->id.FullName()),
        400, kServiceInUse);
  RETURN_IF_ERROR(request.client()
                      .Ask<etcdserverpb::DeleteRangeResponse>(
                          kDeleteMethod,
                          DeleteOp(service->id.Prefix() + kSettingsSuffix).request_delete_range())
                      .status());
  return OkFor(request);
}

absl::StatusOr<HttpAnswer> GetService(Naming* naming, const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ServiceRef service, ExistingService(naming, request));
  const bool is_v1 = request.ApiVersion() == 1;
  std::set<std::string> names;
  for (const auto& place : service->places) names.insert(place->hosts.front().cluster);
  std::vector<std::string> clusters;
  JsonObject by_name;
  for (const std::string& name : names) {
    clusters.push_back(JsonObject()
                           .Text(is_v1 ? "name" : "clusterName", name)
                           .Raw("healthChecker", R"({"type":"NONE"})")
                           .Raw("metadata", "{}")
                           .Finish());
    by_name.Raw(name, clusters.back());
  }
  const ServiceSettings settings = service->settings.value_or(ServiceSettings());
  JsonObject json;
  json.Text(is_v1 ? "namespaceId" : "namespace", service->id.tenant)
      .Text("groupName", service->id.group);
  json.Text(is_v1 ? "name" : "serviceName", service->id.name)
      .Raw("protectThreshold", JsonNumber(settings.protect_threshold));
  json.Raw("metadata", EncodeMetadata(settings.metadata))
      .Raw("selector", R"({"type":"none","contextType":"NONE"})");
  if (is_v1) return JsonFor(request, json.Raw("clusters", JsonList(clusters)).Finish());
  json.Flag("ephemeral",
            !service->places.empty() && service->places.front()->hosts.front().Decode().ephemeral);
  return JsonFor(request, json.Raw("clusterMap", by_name.Finish()).Finish());
}

absl::StatusOr<HttpAnswer> GetServices(const HttpRequest& request) {
  const bool is_v1 = request.ApiVersion() == 1;
  const auto given_or = [&](const char* name, const char* usual) {
    return is_v1 || !request[name].empty() ? request[name] : usual;
  };
  ASSIGN_OR_RETURN(JsonObject json,
                   ListServices(request.client(), request["namespaceId"], request["groupName"],
                                given_or("pageNo", "1"), given_or("pageSize", "20"),
                                is_v1 ? "doms" : "services"));
  return JsonFor(request, json.Finish());
}

}  // namespace

void AddServiceRoutes(Naming* naming, HttpRoutes* routes) {
  for (const std::string root : kNamingRoots) {
    routes->AddBlocking("POST" + root + "/service", std::bind_front(CreateService, naming));
    routes->AddBlocking("PUT" + root + "/service", std::bind_front(UpdateService, naming));
    routes->AddBlocking("DELETE" + root + "/service", std::bind_front(DeleteService, naming));
    routes->AddBlocking("GET" + root + "/service", std::bind_front(GetService, naming));
  }
  routes->AddBlocking("GET /nacos/v1/ns/service/list", GetServices);
  routes->AddBlocking("GET /nacos/v2/ns/service/list", GetServices);
}

}  // namespace server::nacos
