// SPDX-License-Identifier: Apache-2.0
//
// service_cache.h: reads services from this member's state, and keeps those that were used last.
//
// Threads: any. A read may wait for the disk.

#pragma once

#include <list>

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "common/nacos/service.h"
#include "server/features/nacos/client.h"
#include "server/replica/replica.h"

namespace nacos {

using ServiceRef = std::shared_ptr<const Service>;

// A limit of requests counts only queries. A deregistration counts with its write.
enum class Reader { kQuery, kSubscription, kDeregistration, kBeat };

// Checks that the client may read the service, and waits until this member has all committed
// changes. `done` may wait for the disk.
void PermitRead(const Client& client, const std::string& prefix,
                const Client::Done<store::Caller>& done, Reader reader = Reader::kQuery);

class ServiceCache {
 public:
  // `state` must outlive this object.
  ServiceCache(const server::State* state, size_t bytes_max)
      : state_(state), bytes_max_(bytes_max) {}

  // Checks no right. A later call never gets an older revision. Errors: those of the state.
  absl::StatusOr<ServiceRef> Get(const std::string& prefix);
  // PermitRead, and then Get.
  void Read(const Client& client, const ServiceId& id, const Client::Done<ServiceRef>& done,
            Reader reader = Reader::kQuery);
  // Nacos finds an instance by its address alone, so clients leave the cluster out. Gives the
  // address of `given` in each cluster that has it, or else in its own.
  void FindInClusters(const Client& client, const ServiceId& id, const Instance& given,
                      const Client::Done<std::vector<Instance>>& done);
  // Only for jobs of Backend::run_blocking.
  absl::StatusOr<ServiceRef> Ask(const Client& client, const ServiceId& id);

  // The apply thread calls these before a linearizable read can have waited for the change.
  void Outdate(const std::string& prefix);
  void OutdateAll();

 private:
  struct Entry {
    std::string prefix;
    // Null until its first read has ended.
    ServiceRef service;
    bool is_current = false;
    // The value of ticks_ when it was made or outdated.
    uint64_t outdated_at = 0;

    size_t Bytes() const;
  };

  absl::StatusOr<ServiceRef> Load(const std::string& prefix, const Service* earlier) const;

  const server::State* const state_;
  const size_t bytes_max_;
  std::mutex mutex_;
  // The fields below are guarded by mutex_. The entry that was used last is the first.
  std::list<Entry> entries_;
  absl::flat_hash_map<std::string, std::list<Entry>::iterator> by_prefix_;
  size_t bytes_ = 0;
  uint64_t ticks_ = 0;
};

}  // namespace nacos
