// SPDX-License-Identifier: Apache-2.0
//
// watcher_list.h: the watchers of a key, and how far each has got. Threads: the watch thread.

#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "store/watch/watcher.h"
#include "store/watch/watcher_index.h"

namespace store {

struct WatcherList {
  struct Entry {
    // Valid until the hub goes on.
    const Watcher* watcher = nullptr;
    // All its changes up to here have left the stream's queue for the client's connection.
    int64_t sent_revision = 0;
  };
  // The watchers that are furthest behind, the slowest first.
  std::vector<Entry> entries;
  // The number of all watchers of the key, including those that `entries` leaves out.
  size_t count = 0;
};

// Visits only the watchers of `key`, and keeps at most `entries_max` of them. Synced watchers were
// given all changes up to `live_revision`.
WatcherList ListWatchers(const WatcherIndex& index, std::string_view key, int64_t live_revision,
                         size_t entries_max);

}  // namespace store
