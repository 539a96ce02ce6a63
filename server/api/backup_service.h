// SPDX-License-Identifier: Apache-2.0
//
// backup_service.h: Maintenance.Snapshot: sends the store as an etcd database file, followed by its
// SHA-256.
//
// Each snapshot is written by a thread that may wait for its client. A client that does not read is
// disconnected, because old revisions cannot be deleted during a snapshot.
// Threads: Register before the transport starts.

#pragma once

#include <functional>
#include <memory>

#include "base/job_pace.h"
#include "base/time.h"
#include "rpc/handler.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"

namespace server {

inline constexpr Method kSnapshotMethod = {
    .path = "/etcdserverpb.Maintenance/Snapshot",
    .routes = {"/v3/maintenance/snapshot"},
    .right = MethodRight::kAdmin,
    .for_emergencies = true,
    .keys = kNoKeys,
    .is_one_read = true,
    .durations = {.name = "etcd_disk_backend_snapshot_duration_seconds",
                  .help = "How long it took to send a backup to a client.",
                  .first_bound = std::chrono::milliseconds(10),
                  .bounds = 17},
};

class BackupService {
 public:
  // Runs a long job on another thread. Returns false if there are too many jobs.
  using RunLong = std::function<bool(std::function<void()>)>;

  BackupService(const Gate* gate, const State* state, RunLong run_long, base::JobPace* pace)
      : gate_(gate), state_(state), run_long_(std::move(run_long)), pace_(pace) {}

  void Register(MethodRegistry* registry);

 private:
  class Session;
  class Flow;

  // Sends the whole snapshot. Returns the status that ends the stream.
  absl::Status Write(Flow* flow);

  const Gate* const gate_;
  const State* const state_;
  const RunLong run_long_;
  base::JobPace* const pace_;
};

}  // namespace server
