// SPDX-License-Identifier: Apache-2.0
//
// new_watcher.h: judges the request for a watcher, and makes the watcher.
//
// Threads: that of the hub.

#pragma once

#include <memory>
#include <string>

#include "proto/etcd/rpc.pb.h"
#include "store/watch/watcher.h"

namespace store {

std::string WatchedKey(const etcdserverpb::WatchCreateRequest& request);
size_t MemoryOfWatcher(std::string_view key, std::string_view range_end);
// Empty if the stream may have the watcher.
std::string RefusalOfWatcher(const WatchStream& stream,
                             const etcdserverpb::WatchCreateRequest& request, size_t watchers,
                             size_t watchers_max);
std::unique_ptr<Watcher> NewWatcher(WatchStream* stream, int64_t id,
                                    const etcdserverpb::WatchCreateRequest& request,
                                    int64_t newest);

}  // namespace store
