// SPDX-License-Identifier: Apache-2.0

#include "common/nacos/service.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <unordered_map>

#include "absl/hash/hash.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_split.h"

namespace nacos {
namespace {

// Clients of the HTTP API ask again after this time.
constexpr int64_t kCacheMs = 3000;
// A client ignores a list whose lastRefTime is older than its own. Revisions are in order on all
// members, and clocks are not. This lifts them above the times that the client has from Nacos.
constexpr int64_t kFirstRefTime = int64_t{1} << 42;
// A new or restored cluster begins above the earlier one, which has made fewer revisions than this.
constexpr int64_t kRefTimePerMs = 1000;

std::set<const Host*> OlderTwinsIn(const std::vector<std::shared_ptr<const Place>>& places) {
  const auto cluster_of = [](const auto& place) {
    return std::string_view(place->hosts.front().cluster);
  };
  std::set<const Host*> older;
  if (places.empty() || cluster_of(places.front()) == cluster_of(places.back())) return older;
  std::unordered_map<std::string_view, const Place*> newest;
  for (const auto& place : places) {
    const std::string_view address = place->address;
    const auto [twin, is_first] =
        newest.emplace(address.substr(address.find('#') + 1), place.get());
    if (is_first) continue;
    const Place* loser = place.get();
    if (loser->revision > twin->second->revision) std::swap(loser, twin->second);
    for (const Host& host : loser->hosts) older.insert(&host);
  }
  return older;
}

}  // namespace

Instance Host::Decode() const {
  return Instance::Of(Json::Parse(json).value_or(Json())).value_or(Instance());
}

std::shared_ptr<const Place> Service::Find(std::string_view address) const {
  const auto found = std::ranges::lower_bound(
      places, address, std::less<>(),
      [](const auto& place) -> std::string_view { return place->address; });
  return found != places.end() && (*found)->address == address ? *found : nullptr;
}

std::vector<const Place*> Service::FindInClusters(const Instance& named) const {
  const std::string own = named.Address();
  const std::string ending = own.substr(named.cluster.size());
  std::vector<const Place*> found;
  for (auto first = places.begin(); first != places.end();) {
    const std::string cluster = (*first)->address.substr(0, (*first)->address.find('#'));
    if (const auto place = Find(cluster + ending)) found.push_back(place.get());
    first = std::partition_point(
        first + 1, places.end(),
        [start = cluster + '#'](const auto& place) { return place->address.starts_with(start); });
  }
  std::ranges::stable_sort(found, {}, [&](const Place* place) {
    return std::pair(-place->beat_revision, place->address != own);
  });
  return found;
}

std::set<std::string> Service::Clusters() const {
  std::set<std::string> names;
  for (const auto& place : places) names.insert(place->hosts.front().cluster);
  return names;
}

std::vector<const Host*> Service::Select(const InstanceFilter& filter) const {
  const std::set<absl::string_view> clusters =
      absl::StrSplit(filter.clusters, ',', absl::SkipEmpty());
  std::vector<const Host*> chosen;
  chosen.reserve(hosts);
  for (const auto& place : places) {
    for (const Host& host : place->hosts) {
      if (filter.only_healthy && !host.healthy) continue;
      if (!clusters.empty() && !clusters.contains(host.cluster)) continue;
      chosen.push_back(&host);
    }
  }
  return chosen;
}

HostList Service::List(const InstanceFilter& filter) const {
  std::vector<const Host*> chosen = Select(filter);
  std::erase_if(chosen, [](const Host* host) { return !host->enabled; });
  // Java's client compares lists by the last host of each ip and port, and would miss a change.
  if (!older_twins.empty())
    std::ranges::stable_partition(chosen,
                                  [this](const Host* host) { return older_twins.contains(host); });
  const auto healthy = std::ranges::count_if(chosen, &Host::healthy);
  HostList list = {"[", settings && !chosen.empty() &&
                            static_cast<double>(healthy) / static_cast<double>(chosen.size()) <=
                                settings->protect_threshold};
  list.json.reserve(json_bytes + hosts + 2);
  for (const Host* const host : chosen) {
    if (list.json.size() > 1) list.json += ',';
    const size_t start = list.json.size();
    list.json += host->json;
    // The first match is the field, because quotes inside a text are escaped.
    constexpr std::string_view kUnhealthy = R"(,"healthy":false)";
    if (list.is_protected && !host->healthy)
      list.json.replace(list.json.find(kUnhealthy, start), kUnhealthy.size(), R"(,"healthy":true)");
  }
  list.json += ']';
  return list;
}

std::string Service::Info(const InstanceFilter& filter, const HostList& list,
                          int64_t valid_at) const {
  JsonObject json;
  json.Text("name", filter.has_full_name ? id.FullName() : id.name);
  json.Text("groupName", id.group).Text("clusters", filter.clusters);
  json.Number("cacheMillis", kCacheMs)
      .Number("lastRefTime",
              kFirstRefTime + kRefTimePerMs * begun_at_ms + std::max(revision, valid_at));
  json.Text("checksum", "")
      .Flag("allIPs", false)
      .Flag("reachProtectionThreshold", list.is_protected);
  return json.Flag("valid", true).Raw("hosts", list.json).Finish();
}

bool ServiceBuilder::Add(std::string_view key, std::string_view value, int64_t revision,
                         bool has_lease) {
  const InstanceKey parts = InstanceKey::Of(key);
  if (parts.address != open_.address) {
    FinishPlace();
    if (service_.hosts >= Service::kHostsMax || service_.json_bytes >= Service::kBytesMax)
      return false;
    open_.address = parts.address;
  }
  open_.stamp = absl::HashOf(open_.stamp, std::string(parts.suffix), revision);
  open_.revision = std::max(open_.revision, revision);
  if (parts.suffix.empty())
    std::tie(open_.persistent, open_.persistent_revision) = std::pair(value, revision);
  if (parts.suffix == kOverlaySuffix) open_.overlay = value;
  if (parts.suffix == kSettingsSuffix) {
    service_.settings = ServiceSettings::Decode(value);
    service_.settings_bytes = value.size();
  }
  // A copy, as from an export or a rollback, would never end.
  if (!has_lease) return true;
  if (parts.is_of_session() && !value.empty() && open_.sessions_bytes < Service::kBytesMax &&
      open_.sessions.emplace(value).second)
    open_.sessions_bytes += value.size();
  if (parts.suffix == kBeatSuffix)
    std::tie(open_.beat, open_.beat_revision) = std::pair(value, revision);
  if (parts.suffix == kHealthySuffix) open_.beats_in_time = true;
  return true;
}

// An address that is registered in several ways is listed once, by the one that says most about its
// life.
Place ServiceBuilder::PlaceOf(const Values& values) const {
  const bool by_session = !values.sessions.empty();
  const bool has_become_persistent = !values.beats_in_time && !values.persistent.empty() &&
                                     values.persistent_revision > values.beat_revision;
  const bool by_beats = !by_session && !values.beat.empty() && !has_become_persistent;
  const Overlay overlay = Overlay::Decode(values.overlay);
  const Json beat = values.beat.empty() ? Json() : Json::Parse(values.beat).value_or(Json());
  Place place = {values.address, values.stamp, {}, values.beat_revision, values.revision};
  if (!beat["metadata"][kCopyMark].name.empty()) place.beat_revision = 0;
  std::set<std::string> listed;
  size_t bytes = service_.json_bytes;
  const auto add = [&](const Json& one) {
    absl::StatusOr<Instance> instance = Instance::Of(one);
    // Each instance gets a copy of the overlay.
    if (!instance.ok() || bytes >= Service::kBytesMax) return;
    instance->ephemeral = by_session || by_beats;
    if (by_beats) instance->healthy = values.beats_in_time;
    overlay.ApplyTo(&*instance);
    std::string json = instance->Encode(service_.id);
    if (values.sessions.size() > 1 && !listed.insert(json).second) return;
    json.shrink_to_fit();
    bytes += json.size();
    place.hosts.push_back({instance->healthy, instance->enabled, instance->cluster, std::move(json),
                           overlay.enabled.has_value()});
  };
  for (const std::string& session : values.sessions) {
    const Json batch = Json::Parse(session).value_or(Json());
    std::ranges::for_each(batch.children, add);
  }
  if (by_beats) add(beat);
  if (!by_session && !by_beats) add(Json::Parse(values.persistent).value_or(Json()));
  const auto hide = [&](const std::string& value, bool is_ephemeral) {
    absl::StatusOr<Instance> copy = Instance::Of(Json::Parse(value).value_or(Json()));
    if (!copy.ok() || !copy->metadata.contains(kCopyMark) || place.hosts.empty()) return;
    copy->ephemeral = is_ephemeral;
    std::string& hidden = place.hosts.front().hidden_copies;
    hidden += (hidden.empty() ? "" : ",") + copy->Encode(service_.id);
  };
  if (by_session && !values.beat.empty()) hide(values.beat, true);
  if ((by_session || by_beats) && !values.persistent.empty()) hide(values.persistent, false);
  return place;
}

void ServiceBuilder::FinishPlace() {
  const Values values = std::exchange(open_, {});
  if (values.persistent.empty() && values.sessions.empty() && values.beat.empty()) return;
  std::shared_ptr<const Place> place =
      earlier_ == nullptr ? nullptr : earlier_->Find(values.address);
  if (place == nullptr || place->stamp != values.stamp)
    place = std::make_shared<const Place>(PlaceOf(values));
  if (place->hosts.empty()) return;
  service_.hosts += place->hosts.size();
  for (const Host& host : place->hosts)
    service_.json_bytes += host.json.size() + host.hidden_copies.size();
  service_.places.push_back(std::move(place));
}

Service ServiceBuilder::Finish() {
  FinishPlace();
  service_.older_twins = OlderTwinsIn(service_.places);
  return std::move(service_);
}

}  // namespace nacos
