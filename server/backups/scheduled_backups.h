// SPDX-License-Identifier: Apache-2.0
//
// scheduled_backups.h: writes a backup into --backup-dir once in each interval.
//
// A backup begins only after a quorum has confirmed that the state is current. So a member that is
// cut off, or has lost its state, replaces no good backup by a stale one.
//
// Threads: one of its own reads the state, and a DiskThread does all calls to the backup disk.
//          The getters from any; the rest from the thread that starts and stops the server.
// Errors:  a backup that fails is logged, counted and tried again.

#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "base/job_pace.h"
#include "base/time.h"
#include "base/worker.h"
#include "server/backups/backup_folder.h"
#include "server/backups/disk_thread.h"
#include "server/replica/replica.h"

namespace server {

struct ScheduledBackupsOptions {
  BackupFolderOptions folder;
  base::Duration interval = std::chrono::hours(1);
  // Must outlive the backups.
  base::JobPace* pace = nullptr;
};

class ScheduledBackups {
 public:
  // All pointers must outlive this object.
  ScheduledBackups(ScheduledBackupsOptions options, Replica* replica, const State* state,
                   const base::Clock* clock);

  void Start();
  // Abandons a backup that has begun. Waits for the backup disk for a moment at most.
  void Stop();
  // Requires: the node has stopped, so that no read waits any more.
  void Join() { worker_.Join(); }

  // When the state of the last good backup was current, in Unix seconds. 0 if there is none.
  int64_t last_success() const { return last_success_; }
  uint64_t failures() const { return failures_; }
  base::Duration interval() const { return options_.interval; }

 private:
  // Returns the pause before the next step.
  base::Duration Step();
  void LogDeleted();
  // Returns the time until the next backup is due.
  absl::StatusOr<base::Duration> BackUpIfDue();
  // Returns BackupFolder::Open's result.
  absl::StatusOr<int64_t> OpenFolder();
  absl::Status WaitForCurrentState();
  absl::Status Write(int64_t unix_seconds);

  const ScheduledBackupsOptions options_;
  Replica* const replica_;
  const State* const state_;
  const base::Clock* const clock_;
  // Used only by jobs of disk_, which may outlive this object.
  const std::shared_ptr<BackupFolder> folder_;
  DiskThread disk_;
  // True once the schedule has continued from the files of earlier processes.
  bool has_resumed_ = false;
  std::atomic<int64_t> last_success_ = 0;
  std::atomic<uint64_t> failures_ = 0;
  base::Worker worker_;
};

}  // namespace server
