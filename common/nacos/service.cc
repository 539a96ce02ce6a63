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
// lastRefTime also counts the time at which the incarnation began. So a new or restored cluster
// starts above its predecessor, which has made fewer than this many revisions per millisecond.
constexpr int64_t kRefTimePerMs = 1000;

std::set<const Host*> OlderDuplicatesIn(
    const std::vector<std::shared_ptr<const AddressEntry>>& entries) {
  const auto cluster_of = [](const auto& entry) {
    return std::string_view(entry->hosts.front().cluster);
  };
  std::set<const Host*> older;
  if (entries.empty() || cluster_of(entries.front()) == cluster_of(entries.back())) return older;
  std::unordered_map<std::string_view, const AddressEntry*> newest;
  for (const auto& entry : entries) {
    const std::string_view address = entry->address;
    const auto [duplicate, is_first] =
        newest.emplace(address.substr(address.find('#') + 1), entry.get());
    if (is_first) continue;
    const AddressEntry* loser = entry.get();
    if (loser->revision > duplicate->second->revision) std::swap(loser, duplicate->second);
    for (const Host& host : loser->hosts) older.insert(&host);
  }
  return older;
}

}  // namespace

Instance Host::Decode() const {
  return Instance::Of(Json::Parse(json).value_or(Json())).value_or(Instance());
}

std::shared_ptr<const AddressEntry> Service::Find(std::string_view address) const {
  const auto found = std::ranges::lower_bound(
      entries, address, std::less<>(),
      [](const auto& entry) -> std::string_view { return entry->address; });
  return found != entries.end() && (*found)->address == address ? *found : nullptr;
}

std::vector<const AddressEntry*> Service::FindInClusters(const Instance& named) const {
  const std::string own = named.Address();
  const std::string ending = own.substr(named.cluster.size());
  std::vector<const AddressEntry*> found;
  for (auto first = entries.begin(); first != entries.end();) {
    const std::string cluster = (*first)->address.substr(0, (*first)->address.find('#'));
    if (const auto entry = Find(cluster + ending)) found.push_back(entry.get());
    first = std::partition_point(
        first + 1, entries.end(),
        [start = cluster + '#'](const auto& entry) { return entry->address.starts_with(start); });
  }
  std::ranges::stable_sort(found, {}, [&](const AddressEntry* entry) {
    return std::pair(-entry->beat_revision, entry->address != own);
  });
  return found;
}

std::set<std::string> Service::Clusters() const {
  std::set<std::string> names;
  for (const auto& entry : entries) names.insert(entry->hosts.front().cluster);
  return names;
}

std::vector<const Host*> Service::Select(const InstanceFilter& filter) const {
  const std::set<absl::string_view> clusters =
      absl::StrSplit(filter.clusters, ',', absl::SkipEmpty());
  std::vector<const Host*> chosen;
  chosen.reserve(hosts);
  for (const auto& entry : entries) {
    for (const Host& host : entry->hosts) {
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
  if (!older_duplicates.empty())
    std::ranges::stable_partition(
        chosen, [this](const Host* host) { return older_duplicates.contains(host); });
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
    FinishEntry();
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
  // An ephemeral key without a lease, as after an import or a rollback, would be listed forever.
  if (!has_lease) return true;
  if (parts.is_of_session() && !value.empty() && open_.sessions_bytes < Service::kBytesMax &&
      open_.sessions.emplace(value).second)
    open_.sessions_bytes += value.size();
  if (parts.suffix == kBeatSuffix)
    std::tie(open_.beat, open_.beat_revision) = std::pair(value, revision);
  if (parts.suffix == kHealthySuffix) open_.beats_in_time = true;
  return true;
}

// An address that is registered in several ways is listed in only one: a connection goes before
// beats, and beats go before a persistent instance, unless they have stopped and it is newer.
AddressEntry ServiceBuilder::EntryOf(const Values& values) const {
  const bool by_session = !values.sessions.empty();
  const bool has_become_persistent = !values.beats_in_time && !values.persistent.empty() &&
                                     values.persistent_revision > values.beat_revision;
  const bool by_beats = !by_session && !values.beat.empty() && !has_become_persistent;
  const Overlay overlay = Overlay::Decode(values.overlay);
  const Json beat = values.beat.empty() ? Json() : Json::Parse(values.beat).value_or(Json());
  AddressEntry entry = {values.address, values.stamp, {}, values.beat_revision, values.revision};
  if (!beat["metadata"][kCopyMark].name.empty()) entry.beat_revision = 0;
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
    entry.hosts.push_back({instance->healthy, instance->enabled, instance->cluster, std::move(json),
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
    if (!copy.ok() || !copy->metadata.contains(kCopyMark) || entry.hosts.empty()) return;
    copy->ephemeral = is_ephemeral;
    std::string& hidden = entry.hosts.front().hidden_copies;
    hidden += (hidden.empty() ? "" : ",") + copy->Encode(service_.id);
  };
  if (by_session && !values.beat.empty()) hide(values.beat, true);
  if ((by_session || by_beats) && !values.persistent.empty()) hide(values.persistent, false);
  return entry;
}

void ServiceBuilder::FinishEntry() {
  const Values values = std::exchange(open_, {});
  if (values.persistent.empty() && values.sessions.empty() && values.beat.empty()) return;
  std::shared_ptr<const AddressEntry> entry =
      earlier_ == nullptr ? nullptr : earlier_->Find(values.address);
  if (entry == nullptr || entry->stamp != values.stamp)
    entry = std::make_shared<const AddressEntry>(EntryOf(values));
  if (entry->hosts.empty()) return;
  service_.hosts += entry->hosts.size();
  for (const Host& host : entry->hosts)
    service_.json_bytes += host.json.size() + host.hidden_copies.size();
  service_.entries.push_back(std::move(entry));
}

Service ServiceBuilder::Finish() {
  FinishEntry();
  service_.older_duplicates = OlderDuplicatesIn(service_.entries);
  return std::move(service_);
}

}  // namespace nacos
