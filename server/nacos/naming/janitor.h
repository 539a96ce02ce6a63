// SPDX-License-Identifier: Apache-2.0
//
// janitor.h: removes what ephemeral instances leave behind: overlays, and their history.
//
// Each member that serves Nacos's clients does this, because the leader may not. Doing it twice
// does no harm. Threads: one of its own.

#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "base/worker.h"
#include "server/nacos/naming/writes.h"

namespace server::nacos {

class Janitor {
 public:
  // `quota_bytes` is 0 if the operator has chosen how to compact.
  Janitor(const NamingParts* parts, int64_t quota_bytes);

  // For the apply thread. A cluster without ephemeral instances keeps all its history.
  void NoteEphemeralChange() { has_churn_ = true; }

  void Stop();

 private:
  struct Orphan {
    int64_t revision = 0;
    base::TimePoint since;
  };

  void Step();
  void CompactIfDue(const store::View& view);
  absl::Status Sweep(const store::View& view);
  void DeleteOverlay(const std::string& address_key, int64_t revision) const;

  const NamingParts& parts_;
  const int64_t quota_bytes_;
  std::atomic<bool> has_churn_ = false;
  bool has_warned_ = false;
  // Overlays without an instance, by their key without its suffix.
  std::map<std::string, Orphan> orphans_;
  base::TimePoint sweep_at_;
  base::Worker worker_;
};

}  // namespace server::nacos
