// SPDX-License-Identifier: Apache-2.0
//
// janitor.h: removes an operator's changes (the overlay) at an address that has had no instance for
// a minute. Its thread also counts instances for the metrics, and runs Grace::Step.
//
// Each member that serves Nacos's clients does this, because the leader may not. Doing it twice
// does no harm. Threads: one of its own.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/worker.h"
#include "server/features/nacos/naming/grace.h"
#include "server/features/nacos/naming/writes.h"
#include "store/kv/view.h"

namespace nacos {

// The numbers of services and instances, as the lists for operators show them.
struct Census {
  int64_t services = 0;
  // Each instance is in one of these.
  int64_t healthy = 0;
  int64_t unhealthy = 0;
  int64_t offline = 0;
};

class Janitor {
 public:
  Janitor(const NamingParts* parts, Grace* grace);

  // For the apply thread. The key has no suffix. Empty: all may have changed.
  void NoteChange(std::string_view address_key);
  // For any thread.
  Census census() const;

  void Stop();

 private:
  // Since when overlays have had no instance, by their key without its suffix.
  using Orphans = std::map<std::string, base::TimePoint, std::less<>>;

  void Step();
  absl::Status CountIfDue(const store::View& view);
  absl::Status Sweep(const store::View& view);
  void DeleteOverlay(const std::string& address_key, int64_t revision) const;

  const NamingParts& parts_;
  Grace& grace_;
  std::atomic<bool> has_changes_ = true;
  base::TimePoint count_at_;
  mutable std::mutex mutex_;
  // Both are guarded by mutex_.
  Census census_;
  Orphans orphans_;
  bool has_warned_ = false;
  base::TimePoint sweep_at_;
  base::Worker worker_;
};

}  // namespace nacos
