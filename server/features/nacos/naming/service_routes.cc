// SPDX-License-Identifier: Apache-2.0
//
// The HTTP routes for services and their settings.

#include <mutex>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/status.h"
#include "server/features/nacos/configs.h"
#include "server/features/nacos/naming/naming.h"
#include "server/features/nacos/naming/parameters.h"
#include "server/features/nacos/naming/service_list.h"

namespace nacos {
namespace {

absl::StatusOr<ServiceRef> ExistingService(Naming* naming, const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ServiceId id, ServiceOf(request));
  ASSIGN_OR_RETURN(ServiceRef service, naming->cache.Ask(request.client(), id));
  if (!service->exists())
    return WithCodes(absl::InvalidArgumentError("service not found: " + id.FullName()), 400,
                     kServiceUnknown);
  return service;
}

// A service and its clusters share one key, and their changes must not undo each other.
absl::StatusOr<HttpAnswer> EditSettings(const HttpRequest& request, const ServiceId& id,
                                        absl::FunctionRef<void(ServiceSettings*)> change) {
  // Edits take turns on this member, so that only other members can fail an attempt.
  static std::mutex turns;
  const std::lock_guard turn(turns);
  const Client& client = request.client();
  etcdserverpb::RangeRequest range;
  range.set_key(id.Prefix() + kSettingsSuffix);
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    ASSIGN_OR_RETURN(const auto found,
                     client.Ask<etcdserverpb::RangeResponse>(kRangeMethod, range));
    const mvccpb::KeyValue old = found.kvs().empty() ? mvccpb::KeyValue() : found.kvs(0);
    ServiceSettings settings = ServiceSettings::Decode(old.value());
    change(&settings);
    ASSIGN_OR_RETURN(const std::string value, WithinLimit(settings.Encode()));
    etcdserverpb::TxnRequest txn = TxnOf({PutOp(range.key(), value)});
    RequireRevision(range.key(), old.mod_revision(), &txn);
    ASSIGN_OR_RETURN(const auto written, client.Ask<etcdserverpb::TxnResponse>(kTxnMethod, txn));
    if (written.succeeded()) return OkFor(request);
  }
  return absl::AbortedError("datum: others keep changing this service");
}

absl::StatusOr<HttpAnswer> PutSettings(const HttpRequest& request, const ServiceId& id) {
  double threshold = 0;
  if (const std::string& text = request["protectThreshold"];
      !text.empty() && !(absl::SimpleAtod(text, &threshold) && threshold >= 0 && threshold <= 1)) {
    return absl::InvalidArgumentError("Param 'protectThreshold' is illegal, it must be 0 to 1");
  }
  if (!request["selector"].empty() &&
      Json::Parse(request["selector"]).value_or(Json())["type"].text != "none") {
    return absl::InvalidArgumentError("Param 'selector' is illegal, only the type none is served");
  }
  ASSIGN_OR_RETURN(const Metadata metadata, MetadataOf(request));
  return EditSettings(request, id, [&](ServiceSettings* settings) {
    settings->protect_threshold = threshold;
    settings->metadata = metadata;
    settings->ephemeral = FlagOf(request["ephemeral"], settings->ephemeral);
  });
}

absl::StatusOr<HttpAnswer> UpdateCluster(Naming* naming, const HttpRequest& request) {
  Json json;
  for (const char* name : {"clusterName", "checkPort", "useInstancePort4Check", "healthChecker"}) {
    if (request[name].empty()) return MissingParameter(name);
    json.children.push_back({name, request[name], {}});
  }
  json.children.back().children = Json::Parse(request["healthChecker"]).value_or(Json()).children;
  RETURN_IF_ERROR(CheckName("clusterName", request["clusterName"], kClusterBytesMax));
  ASSIGN_OR_RETURN(ClusterSettings cluster, ClusterSettings::Of(json));
  ASSIGN_OR_RETURN(cluster.metadata, MetadataOf(request));
  ASSIGN_OR_RETURN(const ServiceRef service, ExistingService(naming, request));
  if (cluster.type != "NONE" && !naming->prober.is_on())
    return absl::InvalidArgumentError(
        "datum: this member probes no instance. Start all members with --nacos-probe-networks");
  // An older member would drop the clusters at the next change of the service.
  RETURN_IF_ERROR(
      CheckFormat(*naming->parts.gate, store::kFormatOfWiderRegistry, "the settings of clusters"));
  return EditSettings(request, service->id, [&](ServiceSettings* settings) {
    settings->clusters[request["clusterName"]] = cluster;
  });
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
  if (!service->entries.empty())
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
  const ServiceSettings settings = service->settings.value_or(ServiceSettings());
  std::vector<std::string> clusters;
  JsonObject by_name;
  for (const std::string& name : service->Clusters()) {
    ClusterSettings cluster = settings.OfCluster(name);
    if (!naming->prober.is_on()) cluster.type = "NONE";
    JsonObject one;
    one.Text(is_v1 ? "name" : "clusterName", name).Raw("healthChecker", cluster.HealthChecker());
    one.Number(is_v1 ? "defaultCheckPort" : "healthyCheckPort", cluster.port);
    one.Flag(is_v1 ? "useIpPort4Check" : "useInstancePortForCheck", cluster.uses_instance_port);
    if (is_v1) one.Text("serviceName", service->id.FullName());
    by_name.Raw(name, clusters.emplace_back(
                          one.Raw("metadata", EncodeMetadata(cluster.metadata)).Finish()));
  }
  JsonObject json;
  json.Text(is_v1 ? "namespaceId" : "namespace", service->id.tenant)
      .Text("groupName", service->id.group);
  json.Text(is_v1 ? "name" : "serviceName", service->id.name)
      .Raw("protectThreshold", JsonNumber(settings.protect_threshold));
  json.Raw("metadata", EncodeMetadata(settings.metadata))
      .Raw("selector", R"({"type":"none","contextType":"NONE"})");
  if (request.path().contains("/catalog/")) {
    const std::string inner = json.Finish();
    json.Raw("service", inner);
  }
  if (request.ApiVersion() == 3) json.Text("namespaceId", service->id.tenant);
  if (is_v1) return JsonFor(request, json.Raw("clusters", JsonList(clusters)).Finish());
  json.Flag("ephemeral", service->entries.empty()
                             ? settings.ephemeral
                             : service->entries.front()->hosts.front().Decode().ephemeral);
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
  routes->AddBlocking("GET /nacos/v1/ns/catalog/service", std::bind_front(GetService, naming));
  for (const std::string root : {kNamingRoots[0], kNamingRoots[2]})
    routes->AddBlocking("PUT" + root + "/cluster", std::bind_front(UpdateCluster, naming));
  routes->AddBlocking("GET /nacos/v1/ns/service/list", GetServices);
  routes->AddBlocking("GET /nacos/v2/ns/service/list", GetServices);
}

}  // namespace nacos
