// SPDX-License-Identifier: Apache-2.0
//
// recovery.h: builds the state of a moment from a full backup and the log after it.
//
// Threads: one.
// Errors:  those of the store and the disk. If the moment cannot be reached, the text names the
//          cause and the last moment that can.

#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/age/keys.h"
#include "server/archive/layout/sealed.h"
#include "store/kv_machine.h"

namespace server::archive {

// Without a revision and a time: the newest moment.
struct Target {
  // The state right after the write that has made this revision.
  std::optional<int64_t> revision;
  // The state before the first later write.
  std::optional<int64_t> time_ms;
  // 0: the newest timeline that has begun by that moment, and is not abandoned.
  uint32_t timeline = 0;
  // Not 0 if `time_ms` stands for this long ago.
  int64_t ago_ms = 0;
};

struct RecoveryOptions {
  ObjectStore* store = nullptr;
  std::vector<age::Identity> identities;
  Target target;
  // `done` of `all` bytes of the full backup, and then of all log objects.
  using OnCount = std::function<absl::Status(uint64_t done, uint64_t all)>;
  OnCount on_download = [](uint64_t, uint64_t) { return absl::OkStatus(); };
  OnCount on_replay = on_download;
};

struct Recovered {
  // The recovered state, already flushed.
  std::unique_ptr<store::KvMachine> machine;
  Manifest backup;
  Point point;
  // The newest timeline of the archive at the time of the recovery.
  uint64_t newest_timeline_id = 0;
  // The highest revision of all timelines.
  int64_t highest_revision = 0;
  // If `backup` belongs to a provisional timeline: the timeline of the silent owner. Otherwise 0.
  uint32_t silent_timeline = 0;
  // Why backups were passed over.
  std::vector<absl::Status> faults;
};

// `directory` gets the state, and must not exist.
absl::StatusOr<Recovered> Recover(const RecoveryOptions& options, const std::string& directory);

// Checks a replay. Errors: Internal if the state is damaged, or is at the end of `link` and differs
// from what the cluster had there.
absl::Status CheckReplayed(const store::KvMachine& machine, const Link& link);

}  // namespace server::archive
