// SPDX-License-Identifier: Apache-2.0
//
// service.h: one service at one revision, and the list that a client gets of it.
//
// Threads: a Service does not change, so any.

#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/nacos/instance.h"
#include "common/nacos/settings.h"

namespace nacos {

// An instance as clients see it, with its overlay and its health.
struct Host {
  Instance Decode() const;

  bool healthy = true;
  bool enabled = true;
  std::string cluster;
  std::string json;
  // An operator has set `enabled`.
  bool is_switched = false;
  // The JSON of a mirror's copies that this instance hides at its address, separated by commas.
  std::string hidden_copies;
};

// What is registered at one address.
struct AddressEntry {
  std::string address;
  // A hash that changes whenever a key of this address changes.
  size_t stamp = 0;
  std::vector<Host> hosts;
  // The revision of the +beat key. 0 for a mirror's copy, which must not get a provider's beats.
  int64_t beat_revision = 0;
  // The revision of the address's newest key.
  int64_t revision = 0;
};

struct InstanceFilter {
  // Separated by commas. Empty: all.
  std::string clusters;
  bool only_healthy = false;
  // The HTTP API names the service with its group.
  bool has_full_name = false;
};

struct HostList {
  std::string json;
  bool is_protected = false;
};

struct Service {
  // Java's client takes messages of up to 10 MiB.
  static constexpr size_t kHostsMax = 10'000;
  static constexpr size_t kBytesMax = 7 << 20;

  bool exists() const { return settings || !entries.empty(); }
  // Null if there is none.
  std::shared_ptr<const AddressEntry> Find(std::string_view address) const;
  // The entries with this ip and port in any cluster. The entry with the newest +beat key comes
  // first, or else the entry in the cluster of `named`.
  std::vector<const AddressEntry*> FindInClusters(const Instance& named) const;

  std::set<std::string> Clusters() const;
  // The result includes disabled instances.
  std::vector<const Host*> Select(const InstanceFilter& filter) const;
  // Leaves out disabled instances, and applies the protect threshold.
  HostList List(const InstanceFilter& filter) const;
  // Nacos's ServiceInfo. The list must be right at `valid_at` too, if that is a later revision.
  std::string Info(const InstanceFilter& filter, const HostList& list, int64_t valid_at = 0) const;

  ServiceId id;
  int64_t revision = 0;
  // When the cluster's incarnation began. 0 before format 7.
  int64_t begun_at_ms = 0;
  std::optional<ServiceSettings> settings;
  size_t settings_bytes = 0;
  // Sorted by address.
  std::vector<std::shared_ptr<const AddressEntry>> entries;
  // The hosts whose ip and port have a newer entry in another cluster.
  std::set<const Host*> older_duplicates;
  size_t hosts = 0;
  size_t json_bytes = 0;
};

// Takes the datums of a service in the order of their keys.
class ServiceBuilder {
 public:
  // The unchanged entries of `earlier` are not parsed again. `earlier` may be null.
  ServiceBuilder(ServiceId id, int64_t revision, const Service* earlier)
      : service_{std::move(id), revision}, earlier_(earlier) {}

  // Returns false when the service has reached its limits.
  bool Add(std::string_view key, std::string_view value, int64_t revision, bool has_lease);
  Service Finish();

 private:
  // The values of one address.
  struct Values {
    std::string address;
    size_t stamp = 0;
    std::string persistent;
    std::set<std::string> sessions;
    size_t sessions_bytes = 0;
    std::string beat;
    std::string overlay;
    int64_t revision = 0;
    int64_t persistent_revision = 0;
    int64_t beat_revision = 0;
    bool beats_in_time = false;
  };

  AddressEntry EntryOf(const Values& values) const;
  void FinishEntry();

  Service service_;
  const Service* const earlier_;
  Values open_;
};

}  // namespace nacos
