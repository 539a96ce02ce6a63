// SPDX-License-Identifier: Apache-2.0
//
// The HTTP routes with the lists for operators. These have offline instances too, and the health
// without the protect threshold.

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "base/status.h"
#include "proto/console.pb.h"
#include "server/features/nacos/naming/naming.h"
#include "server/features/nacos/naming/parameters.h"
#include "server/features/nacos/naming/service_list.h"
#include "server/features/nacos/page.h"

namespace nacos {
namespace {

constexpr size_t kCatalogBytesMax = 32 << 20;
// A text is copied for each level of JSON around it.
constexpr size_t kCopiesOfPage = 4;
constexpr size_t kLargeListBytes = 256 << 10;

std::string Counted(size_t count, const char* field, const std::vector<std::string>& items) {
  return JsonObject()
      .Number("count", static_cast<int64_t>(count))
      .Raw(field, JsonList(items))
      .Finish();
}

absl::StatusOr<HttpAnswer> ListAllInstances(Naming* naming, const HttpRequest& request) {
  const int version = request.ApiVersion();
  ASSIGN_OR_RETURN(const ServiceId id, ServiceOf(request));
  ASSIGN_OR_RETURN(const Page page, version == 3 ? Page{.size = SIZE_MAX} : Page::Of(request));
  ASSIGN_OR_RETURN(const ServiceRef service, naming->cache.Ask(request.client(), id));
  // Large lists are built one at a time. A claim of memory could be refused instead, and a mirror's
  // copies would then expire, because it beats only for the copies that it can list.
  static std::mutex turns;
  std::unique_lock turn(turns, std::defer_lock);
  if (service->json_bytes > kLargeListBytes) turn.lock();
  size_t count = 0;
  std::vector<std::string> items;
  for (const Host* const host :
       service->Select({request["clusterName"], FlagOf(request["healthyOnly"], false)})) {
    if (version == 2 && !host->enabled && FlagOf(request["enabledOnly"], false)) continue;
    if (!page.Has(count++)) continue;
    std::string& json = items.emplace_back(host->json);
    if (!host->enabled && !host->is_switched) json.insert(1, R"("disabledItself":true,)");
    if (!host->hidden_copies.empty())
      json.insert(1, R"("hiddenCopies":[)" + host->hidden_copies + "],");
  }
  return JsonFor(request, version == 3
                              ? JsonList(items)
                              : Counted(count, version == 1 ? "list" : "instances", items));
}

std::string SummaryOf(const Service& service) {
  const auto healthy = std::ssize(service.Select({.only_healthy = true}));
  const double threshold = service.settings ? service.settings->protect_threshold : 0;
  const bool is_triggered =
      service.hosts > 0 &&
      static_cast<double>(healthy) / static_cast<double>(service.hosts) <= threshold;
  JsonObject json;
  json.Text("name", service.id.name).Text("groupName", service.id.group);
  json.Number("clusterCount", std::ssize(service.Clusters()))
      .Number("ipCount", static_cast<int64_t>(service.hosts));
  return json.Number("healthyInstanceCount", healthy)
      .Text("triggerFlag", is_triggered ? "true" : "false")
      .Finish();
}

std::string DetailsOf(const Service& service, int version) {
  std::map<std::string, std::vector<std::string>> by_cluster;
  for (const Host* const host : service.Select({})) {
    std::string& json = by_cluster[host->cluster].emplace_back(host->json);
    if (version == 1) json.insert(1, host->healthy ? R"("valid":true,)" : R"("valid":false,)");
  }
  JsonObject clusters;
  for (const auto& [name, hosts] : by_cluster)
    clusters.Raw(name, JsonObject().Raw("hosts", JsonList(hosts)).Finish());
  JsonObject json;
  json.Text("serviceName", service.id.name).Text("groupName", service.id.group);
  json.Raw("metadata", EncodeMetadata(service.settings.value_or(ServiceSettings()).metadata));
  return json.Raw("clusterMap", clusters.Finish()).Finish();
}

absl::StatusOr<HttpAnswer> ListAllServices(Naming* naming, const HttpRequest& request) {
  const int version = request.ApiVersion();
  ASSIGN_OR_RETURN(const ServiceId any, ServiceId::Of(request["namespaceId"], "", "any"));
  ASSIGN_OR_RETURN(const Page page, Page::Of(request));
  const bool has_details = FlagOf(request["withInstances"], false);
  const bool hides_empty =
      !has_details && FlagOf(request[version == 1 ? "hasIpCount" : "ignoreEmptyService"], false);
  size_t count = 0;
  size_t bytes = 0;
  std::vector<std::string> items;
  rpc::MemoryClaim memory(request.client().account());
  const auto add = [&](const std::string& prefix) -> absl::Status {
    const ServiceId id = ServiceId::OfPrefix(prefix);
    if (!absl::StrContains(id.group, request["groupNameParam"]) ||
        !absl::StrContains(id.name, request["serviceNameParam"]))
      return absl::OkStatus();
    // The client may see the folder. Only returning the content needs a call in the client's name.
    ASSIGN_OR_RETURN(ServiceRef service, hides_empty ? naming->cache.Get(prefix) : ServiceRef());
    if ((hides_empty && service->entries.empty()) || !page.Has(count++)) return absl::OkStatus();
    ASSIGN_OR_RETURN(service, naming->cache.Ask(request.client(), id));
    RETURN_IF_ERROR(
        memory.TrySet(kCopiesOfPage * (bytes + (has_details ? service->json_bytes : 0))));
    bytes +=
        items.emplace_back(has_details ? DetailsOf(*service, version) : SummaryOf(*service)).size();
    if (bytes > kCatalogBytesMax)
      return absl::OutOfRangeError("datum: the page has over 32 MiB; ask with a smaller pageSize");
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(Descend(request.client(), kServicePrefix + any.tenant + "/", 2, add));
  if (version == 3) return JsonFor(request, page.ToJson(count, items));
  return JsonFor(request, has_details ? JsonList(items) : Counted(count, "serviceList", items));
}

absl::StatusOr<HttpAnswer> ListSubscribers(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ServiceId id, ServiceOf(request));
  ASSIGN_OR_RETURN(const Page page, Page::Of(request));
  datum::console::WatchersRequest asked;
  asked.set_key(id.Prefix());
  ASSIGN_OR_RETURN(const auto found,
                   request.client().Ask<datum::console::WatchersResponse>(kWatchersMethod, asked));
  const bool is_v1 = request.ApiVersion() == 1;
  size_t count = 0;
  std::vector<std::string> items;
  for (const datum::console::MemberWatchers& member : found.members()) {
    for (const datum::console::Watcher& watcher : member.watchers()) {
      if (!watcher.has_nacos_md5() || !page.Has(count++)) continue;
      const std::string ip = AddressOfPeer(watcher.client());
      JsonObject json;
      // In Nacos, this is the port for pushes by UDP.
      json.Text("ip", ip).Number("port", 0).Text(is_v1 ? "addrStr" : "address",
                                                 is_v1 ? ip : ip + ":0");
      json.Text("agent", watcher.user_agent())
          .Text("namespaceId", id.tenant)
          .Text("groupName", id.group);
      items.push_back(json.Text("serviceName", is_v1 ? id.FullName() : id.name).Finish());
    }
  }
  return JsonFor(request, is_v1 ? Counted(count, "subscribers", items) : page.ToJson(count, items));
}

}  // namespace

void AddCatalogRoutes(Naming* naming, HttpRoutes* routes) {
  for (const std::string path :
       {"v1/ns/catalog/instances", "v2/ns/catalog/instances", "v3/admin/ns/instance/list"})
    routes->AddBlocking("GET /nacos/" + path, std::bind_front(ListAllInstances, naming));
  for (const std::string path : {"v1/ns/catalog/services", "v3/admin/ns/service/list"})
    routes->AddBlocking("GET /nacos/" + path, std::bind_front(ListAllServices, naming));
  for (const std::string root : {kNamingRoots[0], kNamingRoots[2]})
    routes->AddBlocking("GET" + root + "/service/subscribers", ListSubscribers);
  for (const std::string path : {"v1/ns/operator/metrics", "v3/admin/ns/ops/metrics"}) {
    routes->Add("GET /nacos/" + path, [](const std::shared_ptr<HttpRequest>& request) {
      request->Answer(JsonFor(*request, R"({"status":"UP"})"));
    });
  }
}

}  // namespace nacos
