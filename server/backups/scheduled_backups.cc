// SPDX-License-Identifier: Apache-2.0

#include "server/backups/scheduled_backups.h"

#include <algorithm>
#include <future>
#include <string_view>
#include <utility>
#include <vector>

#include "base/calendar.h"
#include "base/log_values.h"
#include "base/long_job.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/backups/backup_stream.h"

namespace server {
namespace {

using std::chrono::seconds;

// A compaction cannot free what an open backup needs, so a write must not hang for long.
constexpr base::Duration kDiskPatience = std::chrono::minutes(1);
// For reading the whole file back. The state is released by then.
constexpr base::Duration kVerifyPatience = std::chrono::hours(1);
constexpr base::Duration kStopPatience = seconds(1);
// A start or an election may take this long before it counts as a failure.
constexpr base::Duration kQuorumPatience = seconds(30);
constexpr base::Duration kQuorumPause = std::chrono::milliseconds(200);
constexpr base::Duration kRetryPauseMin = seconds(10);
constexpr int kRetriesPerInterval = 10;

int64_t UnixSeconds() { return base::CalendarMs() / 1000; }

}  // namespace

ScheduledBackups::ScheduledBackups(ScheduledBackupsOptions options, Replica* replica,
                                   const State* state, const base::Clock* clock)
    : options_(std::move(options)),
      replica_(replica),
      state_(state),
      clock_(clock),
      folder_(std::make_shared<BackupFolder>(options_.folder)),
      disk_(options_.folder.directory) {}

void ScheduledBackups::Start() {
  worker_.Repeat("backup schedule", [this] { return Step(); });
}

void ScheduledBackups::Stop() {
  worker_.Stop();
  disk_.Stop(kStopPatience, [folder = folder_] { folder->Abandon(); });
}

base::Duration ScheduledBackups::Step() {
  const absl::StatusOr<base::Duration> pause = BackUpIfDue();
  LogDeleted();
  if (pause.ok()) return *pause;
  if (worker_.StopsWithin(base::Duration::zero())) return base::Duration::zero();
  // If the disk hangs, the next OpenFolder deletes the file.
  disk_
      .Run(kDiskPatience,
           [folder = folder_] {
             folder->Abandon();
             return absl::OkStatus();
           })
      .IgnoreError();
  ++failures_;
  LOG(ERROR) << "backup failed error=" << base::Quoted(pause.status().message());
  return std::min(options_.interval,
                  std::max(kRetryPauseMin, options_.interval / kRetriesPerInterval));
}

// The disk's thread must not log.
void ScheduledBackups::LogDeleted() {
  const auto paths = std::make_shared<std::vector<std::string>>();
  const absl::Status taken = disk_.Run(kDiskPatience, [folder = folder_, paths] {
    *paths = folder->TakeDeleted();
    return absl::OkStatus();
  });
  if (!taken.ok()) return;
  for (const std::string& path : *paths) {
    LOG(WARNING) << "backup of an earlier data directory deleted path=" << base::Quoted(path)
                 << " cause=\"the disk had no room for a new one\"";
  }
}

absl::StatusOr<int64_t> ScheduledBackups::OpenFolder() {
  const auto last = std::make_shared<int64_t>();
  const auto kept = std::make_shared<std::string>();
  RETURN_IF_ERROR(disk_.Run(kDiskPatience, [folder = folder_, last, kept]() -> absl::Status {
    folder->Abandon();
    ASSIGN_OR_RETURN(*last, folder->Open());
    ASSIGN_OR_RETURN(*kept, folder->KeepLaterBackup());
    if (kept->ends_with(kKeepSuffix)) *last = 0;
    return absl::OkStatus();
  }));
  const bool is_newer = kept->ends_with(kKeepSuffix);
  LOG_IF(INFO, !kept->empty() && !is_newer)
      << "backup kept path=" << base::Quoted(*kept)
      << " cause=\"a data directory of an older release does not know its last backup\"";
  LOG_IF(ERROR, is_newer) << "backup kept path=" << base::Quoted(*kept)
                          << " cause=\"it is newer than the data directory, as if that had gone "
                             "back or was copied\" help=\"restore "
                             "it if the cluster lacks its writes, and otherwise delete it\"";
  return *last;
}

absl::StatusOr<base::Duration> ScheduledBackups::BackUpIfDue() {
  ASSIGN_OR_RETURN(const int64_t last, OpenFolder());
  // A backup from the future shows that a clock was wrong. It must not delay the next one.
  if (!std::exchange(has_resumed_, true) && last != 0 && last <= UnixSeconds()) {
    last_success_ = last;
    const seconds age(UnixSeconds() - last);
    if (age < options_.interval) return options_.interval - age;
  }
  RETURN_IF_ERROR(WaitForCurrentState());
  const base::TimePoint began = clock_->Now();
  const int64_t unix_seconds = UnixSeconds();
  RETURN_IF_ERROR(Write(unix_seconds));
  const auto path = std::make_shared<std::string>();
  RETURN_IF_ERROR(disk_.Run(kVerifyPatience, [folder = folder_, path] {
    *path = folder->path();
    return folder->Complete();
  }));
  last_success_ = unix_seconds;
  const absl::Status deleted =
      disk_.Run(kDiskPatience, [folder = folder_] { return folder->DeleteOld(); });
  const base::Duration took = clock_->Now() - began;
  LOG(INFO) << "backup written path=" << base::Quoted(*path) << " duration_ms="
            << std::chrono::duration_cast<std::chrono::milliseconds>(took).count();
  LOG_IF(WARNING, !deleted.ok()) << "old backups not deleted error="
                                 << base::Quoted(deleted.message());
  // The member gets a rest even if a backup takes longer than the interval.
  return std::max(options_.interval - took, options_.interval / kRetriesPerInterval);
}

absl::Status ScheduledBackups::WaitForCurrentState() {
  const base::TimePoint deadline = clock_->Now() + std::min(kQuorumPatience, options_.interval);
  do {
    if (replica_->status().state_lost) {
      return absl::UnavailableError("this member has lost its state");
    }
    const auto outcome = std::make_shared<std::promise<raft::ReadOutcome>>();
    replica_->ReadIndex(deadline, [outcome](raft::ReadOutcome read) { outcome->set_value(read); });
    if (outcome->get_future().get() == raft::ReadOutcome::kReady) return absl::OkStatus();
  } while (!worker_.StopsWithin(kQuorumPause) && clock_->Now() < deadline);
  return absl::UnavailableError("no quorum confirms that the state of this member is current");
}

absl::Status ScheduledBackups::Write(int64_t unix_seconds) {
  base::LongJob planning("backup progress part=plan", options_.pace);
  ASSIGN_OR_RETURN(const auto snapshot, state_->PlanBackup(BackupVersion(), [&](double done) {
    planning.Advance(done);
    return worker_.StopsWithin(base::Duration::zero()) ? absl::CancelledError("the server stops")
                                                       : absl::OkStatus();
  }));
  RETURN_IF_ERROR(
      disk_.Run(kDiskPatience, [folder = folder_, unix_seconds, bytes = snapshot->bytes()] {
        return folder->Begin(unix_seconds, bytes);
      }));
  base::LongJob writing("backup progress part=write", options_.pace);
  return StreamBackup(snapshot.get(), kFilePieceBytes, [&](std::string_view piece, uint64_t left) {
    writing.Advance(1 - base::ShareOf(left, snapshot->bytes()));
    return disk_.Run(kDiskPatience, [folder = folder_, bytes = std::string(piece), left] {
      return folder->Add(bytes, left);
    });
  });
}

}  // namespace server
