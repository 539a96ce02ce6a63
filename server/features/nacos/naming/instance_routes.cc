// SPDX-License-Identifier: Apache-2.0
//
// The HTTP routes by which clients register, beat and query. None of them blocks a thread.

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "server/features/nacos/naming/beats.h"
#include "server/features/nacos/naming/naming.h"
#include "server/features/nacos/naming/parameters.h"
#include "server/features/nacos/naming/writes.h"

namespace nacos {
namespace {

using Asked = std::shared_ptr<HttpRequest>;
using Instances = std::vector<Instance>;

constexpr int kBeatTaken = 10'200;
constexpr int kBeatUnknown = 20'404;
constexpr int kInstanceUnknown = 21'003;

absl::Status ChangeInstance(Naming* naming, const Asked& request, const ServiceId& service) {
  ASSIGN_OR_RETURN(Instance instance, InstanceOf(*request));
  const bool registers = request->exchange().request().method == "POST";
  const auto done = [request](const absl::Status& status) {
    if (absl::IsNotFound(status))
      return request->Answer(HttpAnswer::Coded(kInstanceUnknown, "instance not found", "null"));
    if (!status.ok()) return request->Answer(status);
    request->Answer(OkFor(*request));
  };
  if (registers && !instance.ephemeral) {
    RegisterPersistent(request->client(), service, instance, done);
  } else if (registers) {
    const bool is_beat = request->ApiVersion() == 3 && FlagOf((*request)["heartBeat"], false);
    Beat(naming, request->client(),
         {service, instance, is_beat ? BeatKind::kLight : BeatKind::kRegister,
          !is_beat || NamesCluster(*request), request->IsOfMirror()},
         [done](const auto& times) { done(times.status()); });
  } else if (NamesCluster(*request)) {
    Deregister(request->client(), service, Instances{instance}, done);
  } else {
    naming->cache.FindInClusters(request->client(), service, instance,
                                 [=](const absl::StatusOr<Instances>& found) {
                                   found.ok() ? Deregister(request->client(), service, *found, done)
                                              : request->Answer(found.status());
                                 });
  }
  return absl::OkStatus();
}

absl::Status TakeBeat(Naming* naming, const Asked& request, const ServiceId& service) {
  const bool is_full = !(*request)["beat"].empty();
  Json beat;
  if (is_full) {
    ASSIGN_OR_RETURN(beat, Json::Parse((*request)["beat"]));
    if (!beat["cluster"].text.empty())
      beat.children.push_back({"clusterName", beat["cluster"].text, {}});
  }
  const bool names_cluster = !beat["clusterName"].text.empty() || NamesCluster(*request);
  const absl::StatusOr<Instance> whole = InstanceOf(*request, {}, beat);
  // A flaw in its weight or metadata matters only if the beat must register the instance.
  ASSIGN_OR_RETURN(const Instance instance, whole.ok() ? whole : AddressOf(*request, beat));
  const auto done = [request, flaw = whole.status()](const absl::StatusOr<BeatTimes>& times) {
    if (absl::IsNotFound(times.status()) && !flaw.ok()) return request->Answer(flaw);
    if (!times.ok() && !absl::IsNotFound(times.status())) return request->Answer(times.status());
    JsonObject json;
    json.Number("clientBeatInterval", times.value_or(BeatTimes()).interval_ms);
    json.Number("code", times.ok() ? kBeatTaken : kBeatUnknown).Flag("lightBeatEnabled", true);
    request->Answer(HttpAnswer::OfJson(json.Finish()));
  };
  Beat(naming, request->client(),
       {service, instance, is_full && whole.ok() ? BeatKind::kFull : BeatKind::kLight,
        names_cluster, request->IsOfMirror()},
       done);
  return absl::OkStatus();
}

absl::Status ListInstances(Naming* naming, const Asked& request, const ServiceId& id) {
  // Clients drop a list with a lower lastRefTime. So it is computed from the store's revision,
  // because the cache's revision differs between members.
  const int64_t revision = naming->parts.state->revision();
  naming->cache.Read(
      request->client(), id, [request, revision](const absl::StatusOr<ServiceRef>& service) {
        if (!service.ok()) return request->Answer(service.status());
        const int version = request->ApiVersion();
        const InstanceFilter filter = {(*request)[version == 1 ? "clusters" : "clusterName"],
                                       FlagOf((*request)["healthyOnly"], false),
                                       /*has_full_name=*/true};
        const HostList list = (*service)->List(filter);
        request->Answer(
            JsonFor(*request, version == 3 ? list.json : (*service)->Info(filter, list, revision)));
      });
  return absl::OkStatus();
}

absl::Status GetInstance(Naming* naming, const Asked& request, const ServiceId& id) {
  ASSIGN_OR_RETURN(const Instance named, InstanceOf(*request));
  naming->cache.Read(
      request->client(), id,
      [request, address = named.Address()](const absl::StatusOr<ServiceRef>& service) {
        if (!service.ok()) return request->Answer(service.status());
        const auto entry = (*service)->Find(address);
        if (entry == nullptr) return request->Answer(absl::NotFoundError("no matched ip found"));
        std::string json = entry->hosts.front().json;
        if (request->ApiVersion() == 1)
          json.insert(1, absl::StrCat(R"("service":)", JsonText((*service)->id.FullName()), ","));
        request->Answer(JsonFor(*request, std::move(json)));
      });
  return absl::OkStatus();
}

}  // namespace

void AddInstanceRoutes(Naming* naming, HttpRoutes* routes) {
  // `begin` answers, unless it fails.
  const auto add = [=](const std::string& route,
                       absl::Status (*begin)(Naming*, const Asked&, const ServiceId&)) {
    routes->Add(route, [=](const Asked& request) {
      const absl::StatusOr<ServiceId> service = ServiceOf(*request);
      const absl::Status begun = service.ok() ? begin(naming, request, *service) : service.status();
      if (!begun.ok()) request->Answer(begun);
    });
  };
  for (const std::string root :
       {kNamingRoots[0], kNamingRoots[1], kNamingRoots[2], " /nacos/v3/client/ns"}) {
    add("POST" + root + "/instance", ChangeInstance);
    add("DELETE" + root + "/instance", ChangeInstance);
    add("GET" + root + "/instance", GetInstance);
    if (root != kNamingRoots[2]) add("GET" + root + "/instance/list", ListInstances);
  }
  add("PUT /nacos/v1/ns/instance/beat", TakeBeat);
  add("PUT /nacos/v2/ns/instance/beat", TakeBeat);
}

}  // namespace nacos
