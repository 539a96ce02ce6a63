// SPDX-License-Identifier: Apache-2.0
//
// backup_archiver.h: writes full backups into the archive, and deletes what has left the window.
//
// The member that has last appended to the log does both. It also looks for lost log objects.
//
// Threads: one at a time.
// Errors:  those of the store and the disk.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/job_pace.h"
#include "server/archive/layout/catalog.h"
#include "server/archive/writer/expiry.h"
#include "server/archive/writer/source.h"

namespace server::archive {

struct BackupArchiverOptions {
  base::Duration interval{};
  // 0: use the window that the archive has recorded.
  base::Duration window{};
  // Gets the checkpoints. It must be on the disk of the state.
  std::string work_directory;
  std::function<bool()> is_short_of_space;
  base::JobPace* pace = nullptr;
  // The newest log object. Empty unless this cluster owns the archive.
  std::function<Link()> head;
  // LogArchiver::EndRun.
  std::function<void(uint64_t run_id)> end_run;
};

class BackupArchiver {
 public:
  BackupArchiver(BackupArchiverOptions options, Source source, ObjectStore* store);

  absl::Status Step();

  // Makes the next step write a full backup, even if that is another member's job. Threads: any.
  void Request() { is_requested_ = true; }

  // As of the last step.
  const std::vector<Manifest>& backups() const { return catalog_.backups(); }

 private:
  // 0 while neither the flag nor the archive gives a window.
  base::Duration WindowOf(const Link& head) const;
  bool IsRoundDue(const Link& head) const;
  const Manifest* NewestOf(const Link& head) const;
  bool IsDue(const Link& head, const std::vector<age::Recipient>& recipients) const;
  absl::Status BackUp(const Link& head, const std::vector<age::Recipient>& recipients);
  // Sets the point and the format of `backup`.
  absl::Status CopyState(const std::string& directory, Manifest* backup) const;
  absl::Status CheckSpace() const;
  absl::Status CheckLog(const Link& head, uint64_t first_link);

  const BackupArchiverOptions options_;
  const Source source_;
  ObjectStore* const store_;
  Catalog catalog_;
  Expiry expiry_;
  std::atomic<bool> is_requested_ = false;
  uint64_t checked_link_ = 0;
  int64_t checked_revision_ = 0;
  base::TimePoint check_due_;
  // The time and the revision of the last round: a step that has listed all backups.
  base::TimePoint round_at_ = base::TimePoint::min();
  int64_t round_revision_ = 0;
};

}  // namespace server::archive
