// SPDX-License-Identifier: Apache-2.0
//
// archiver.h: the role of a member with --archive-url. It uploads the log and full backups, and
// verifies the archive.
//
// Threads: one of its own each for the log, for full backups and for verifying. No write waits for
// them.

#pragma once

#include <functional>
#include <future>
#include <memory>
#include <mutex>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/worker.h"
#include "server/archive/role.h"
#include "server/archive/writer/backup_archiver.h"
#include "server/archive/writer/lag.h"
#include "server/archive/writer/log_archiver.h"
#include "server/archive/writer/verifier.h"
#include "server/replica/gate.h"

namespace server::archive {

class Archiver final : public Role {
 public:
  struct Parts {
    RecordsOptions records;
    base::Duration interval{};
    // The Archiver itself sets source.wait, and `head`, `end_run` and `report` in the options.
    Source source;
    BackupArchiverOptions backups;
    VerifierOptions verifier;
    const Gate* gate = nullptr;
    std::function<void(raft::Index)> keep_log_after;
    std::function<void(bool)> set_superseded;
  };

  Archiver(Parts parts, std::unique_ptr<ObjectStore> store);

  // Waits briefly for the first poll, so that a replaced primary takes no write after a restart.
  void Start() override;
  // Waits briefly for the last entries to reach the archive.
  void Stop() override;
  StatusResponse Status() const override;
  absl::Status BackUp() override;
  absl::StatusOr<SwitchResponse> HandOver() override;
  absl::StatusOr<SwitchResponse> Claim(bool force) override;

 private:
  Parts WithCallbacks(Parts parts);
  void ArchiveLog();
  base::Duration ArchiveBackups();
  base::Duration UpdateLag() const;

  // These require log_mutex_.
  absl::Status Poll();
  absl::StatusOr<bool> StepLog(LogArchiver::Urgency urgency);
  // Archives all entries that this member has applied so far.
  absl::Status Drain();
  // Passes the head to the other threads, and tells the member whether it has been replaced.
  void ShareHead();
  SwitchResponse MakeSwitchResponse() const;

  const Parts parts_;
  const std::unique_ptr<ObjectStore> store_;

  // Held while a step waits for the archive.
  std::mutex log_mutex_;
  LogArchiver log_;
  Attempts log_attempts_{"archiving"};
  Attempts consent_attempts_{"taking the archive"};
  std::promise<void> has_polled_;
  std::promise<void> has_drained_;
  bool has_started_ = false;

  BackupArchiver backups_;
  Attempts backup_attempts_{"archive backup"};
  base::Duration backup_pause_{};

  Verifier verifier_;

  // Guards the next three.
  mutable std::mutex mutex_;
  // Empty unless this cluster owns the archive.
  Link head_;
  // The first full backup of the newest run that has any.
  Manifest first_backup_;
  mutable Lag lag_;

  base::Worker log_worker_;
  base::Worker backup_worker_;
  base::Worker verify_worker_;
};

}  // namespace server::archive
