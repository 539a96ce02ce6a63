// SPDX-License-Identifier: Apache-2.0
//
// key_waiters.h: calls that wait for a key to change.
//
// There is no polling: each applied batch is compared with the keys that calls wait for.
// Threads: any.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "store/engine/engine.h"

namespace server {

class KeyWaiters {
 public:
  // Called once, on the apply thread. It must not block, and must read on another thread.
  using OnChange = std::function<void()>;
  using Ticket = uint64_t;

  // Calls `on_change` at the next put or delete of `key`. If `key` ends in '/', this includes all
  // keys that begin with it. The caller must read the state after Wait, because changes that can
  // already be read are not reported.
  Ticket Wait(const std::string& key, OnChange on_change);
  // Returns true if the callback has not run and will not run.
  bool Cancel(const std::string& key, Ticket ticket);

  void OnCommit(std::span<const store::WriteOperation> batch);
  // Calls all callbacks, because every key may have changed.
  void WakeAll();

  size_t size() const { return size_; }

 private:
  using Waiting = std::map<Ticket, OnChange>;

  // Moves the callbacks for exactly `key` to *woken. Requires: mutex_ is held.
  void Take(std::string_view key, std::vector<OnChange>* woken);
  // Must be called when a key has left waiting_. Requires: mutex_ is held.
  void ForgetSize(size_t size);

  std::atomic<size_t> size_ = 0;
  std::mutex mutex_;
  // Guarded by mutex_.
  absl::flat_hash_map<std::string, Waiting> waiting_;
  // How many keys of waiting_ have each size.
  std::map<size_t, size_t> sizes_;
  Ticket last_ticket_ = 0;
};

}  // namespace server
