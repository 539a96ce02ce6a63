// SPDX-License-Identifier: Apache-2.0
//
// janitor.h: removes the overlays that instances leave behind. Its thread also runs the census and
// the grace.
//
// Each member that serves Nacos's clients does this, because the leader may not. Doing it twice
// does no harm. Threads: one of its own.

#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "absl/status/status.h"
#include "base/worker.h"
#include "server/nacos/naming/census.h"
#include "server/nacos/naming/grace.h"
#include "server/nacos/naming/writes.h"

namespace server::nacos {

class Janitor {
 public:
  Janitor(const NamingParts* parts, Grace* grace);

  // For the apply thread.
  void NoteChange() { has_changes_ = true; }
  // For any thread.
  Census census() const;

  void Stop();

 private:
  struct Orphan {
    int64_t revision = 0;
    base::TimePoint since;
  };

  void Step();
  absl::Status CountIfDue(const store::View& view);
  absl::Status Sweep(const store::View& view);
  void DeleteOverlay(const std::string& address_key, int64_t revision) const;

  const NamingParts& parts_;
  Grace& grace_;
  std::atomic<bool> has_changes_ = true;
  base::TimePoint count_at_;
  mutable std::mutex mutex_;
  // Guarded by mutex_.
  Census census_;
  bool has_warned_ = false;
  // Overlays without an instance, by their key without its suffix.
  std::map<std::string, Orphan> orphans_;
  base::TimePoint sweep_at_;
  base::Worker worker_;
};

}  // namespace server::nacos
