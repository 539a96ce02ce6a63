// SPDX-License-Identifier: Apache-2.0
//
// Prometheus's discovery by HTTP: /nacos/prometheus[/namespaceId/NAMESPACE[/service/SERVICE]].

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/percent.h"
#include "base/status.h"
#include "server/features/nacos/naming/naming.h"
#include "server/features/nacos/naming/service_list.h"

namespace nacos {
namespace {

constexpr size_t kTargetsBytesMax = 32 << 20;

// Prometheus drops the whole answer if one name is not valid.
std::string LabelName(std::string name) {
  std::ranges::replace_if(name, [](char byte) { return !absl::ascii_isalnum(byte); }, '_');
  return absl::ascii_isdigit(name.front()) ? "_" + name : name;
}

std::string TargetOf(const Instance& instance) {
  Metadata labels;
  for (const auto& [name, value] : instance.metadata) labels[LabelName(name)] = value;
  labels["__meta_clusterName"] = instance.cluster;
  const std::string target = absl::StrCat(instance.UrlHost(), ":", instance.port);
  return JsonObject()
      .Raw("targets", JsonList({JsonText(target)}))
      .Raw("labels", EncodeMetadata(labels))
      .Finish();
}

absl::StatusOr<HttpAnswer> GetTargets(Naming* naming, const HttpRequest& request) {
  std::vector<std::string> path =
      absl::StrSplit(request.exchange().request().path, '/', absl::SkipEmpty());
  path.erase(path.begin(), std::ranges::find(path, "namespaceId"));
  if (path.size() % 2 == 1 || path.size() > 4 || (path.size() == 4 && path[2] != "service")) {
    return absl::NotFoundError(
        "the path must end with /namespaceId/NAMESPACE, or that and /service/SERVICE");
  }
  const std::string tenant = path.empty() ? "" : base::PercentDecoded(path[1]);
  const std::string name = path.size() < 4 ? "" : base::PercentDecoded(path[3]);
  std::string json = "[";
  rpc::MemoryClaim memory(request.client().account());
  const auto add = [&](const std::string& prefix) -> absl::Status {
    const ServiceId id = ServiceId::OfPrefix(prefix);
    if (!name.empty() && id.name != name && id.name != path[3]) return absl::OkStatus();
    ASSIGN_OR_RETURN(const ServiceRef service, naming->cache.Ask(request.client(), id));
    RETURN_IF_ERROR(memory.TrySet(json.capacity() + service->json_bytes));
    for (const auto& entry : service->entries) {
      for (const Host& host : entry->hosts)
        absl::StrAppend(&json, json.size() > 1 ? "," : "", TargetOf(host.Decode()));
    }
    if (json.size() > kTargetsBytesMax)
      return absl::OutOfRangeError(
          "datum: the targets have over 32 MiB; ask for one namespace or service");
    return memory.TrySet(json.capacity());
  };
  RETURN_IF_ERROR(path.empty() ? Descend(request.client(), kServicePrefix, 3, add)
                               : Descend(request.client(), kServicePrefix + tenant + "/", 2, add));
  return HttpAnswer::OfJson(std::move(json) + "]");
}

}  // namespace

void AddPrometheusRoutes(Naming* naming, HttpRoutes* routes) {
  routes->AddBlocking("GET /nacos/prometheus", std::bind_front(GetTargets, naming));
  routes->AddBlocking("GET /nacos/prometheus/namespaceId/*", std::bind_front(GetTargets, naming));
}

}  // namespace nacos
