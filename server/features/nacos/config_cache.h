// SPDX-License-Identifier: Apache-2.0
//
// config_cache.h: reads configurations, and keeps small ones. Each read still is a Range in the
// name of its client, so rights, limits, audit and metrics apply.
//
// Threads: any.

#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "server/features/nacos/client.h"
#include "server/features/nacos/stored.h"

namespace nacos {

using StoredRef = std::shared_ptr<const Stored>;

class ConfigCache {
 public:
  explicit ConfigCache(size_t bytes_max) : bytes_max_(bytes_max) {}

  void Read(const Client& client, const ConfigId& id, Client::Done<StoredRef> done);

  // The apply thread calls these before a linearizable read can have waited for the change.
  void Outdate(std::string_view key);
  void OutdateAll();

 private:
  // An entry is made before its Range begins, so each change that the Range misses outdates it.
  struct Entry {
    // Set once, under mutex_.
    StoredRef stored;
    size_t bytes = 0;
    std::atomic<bool> is_current = true;
  };
  using Entries = absl::flat_hash_map<std::string, std::shared_ptr<Entry>>;

  void Load(const Client& client, const std::string& key, std::shared_ptr<Entry> entry,
            Client::Done<StoredRef> done);
  // These require that mutex_ is held.
  void Grow(Entry* entry, size_t bytes);
  void Erase(Entries::iterator entry);

  const size_t bytes_max_;
  std::mutex mutex_;
  // Guarded by mutex_.
  Entries entries_;
  size_t bytes_ = 0;
};

}  // namespace nacos
