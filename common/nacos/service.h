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
  // The JSON of a mirror's copies at its address, which it hides. Separated by commas.
  std::string hidden_copies;
};

// What is registered at one address.
struct Place {
  std::string address;
  // Equal if none of its keys has changed.
  size_t stamp = 0;
  std::vector<Host> hosts;
  // Of its key with kBeatSuffix. 0 for a mirror's copy, which must not draw a provider's beats.
  int64_t beat_revision = 0;
  // Of its newest key.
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

  bool exists() const { return settings || !places.empty(); }
  // Null if there is none.
  std::shared_ptr<const Place> Find(std::string_view address) const;
  // The places with this ip and port in any cluster. That of the newest key with kBeatSuffix is the
  // first, or else that of `named`.
  std::vector<const Place*> FindInClusters(const Instance& named) const;

  std::set<std::string> Clusters() const;
  // Has disabled instances too.
  std::vector<const Host*> Select(const InstanceFilter& filter) const;
  // Leaves out disabled instances, and applies the protect threshold.
  HostList List(const InstanceFilter& filter) const;
  // Nacos's ServiceInfo. The list must be right at `valid_at` too, if that is a later revision.
  std::string Info(const InstanceFilter& filter, const HostList& list, int64_t valid_at = 0) const;

  ServiceId id;
  int64_t revision = 0;
  // Of the cluster's history. 0 before format 7.
  int64_t begun_at_ms = 0;
  std::optional<ServiceSettings> settings;
  size_t settings_bytes = 0;
  // By address.
  std::vector<std::shared_ptr<const Place>> places;
  // Their ip and port have a newer place in another cluster.
  std::set<const Host*> older_twins;
  size_t hosts = 0;
  size_t json_bytes = 0;
};

// Takes the datums of a service in the order of their keys.
class ServiceBuilder {
 public:
  // The unchanged places of `earlier` are not parsed again. It may be null.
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

  Place PlaceOf(const Values& values) const;
  void FinishPlace();

  Service service_;
  const Service* const earlier_;
  Values open_;
};

}  // namespace nacos
