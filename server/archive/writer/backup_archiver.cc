// SPDX-License-Identifier: Apache-2.0

#include "server/archive/writer/backup_archiver.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/log_values.h"
#include "base/long_job.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/archive/layout/full_backup.h"
#include "server/backups/offline_state.h"
#include "server/disk/data_dir.h"
#include "store/auth/auth_record.h"
#include "store/backup/new_cluster.h"
#include "store/format/state_format.h"

namespace server::archive {
namespace {

constexpr base::Duration kRoundInterval = std::chrono::minutes(5);
// A round lists the backups, and lists are most of what an idle archive would cost.
constexpr int kPollsPerIdleRound = 300;
// Between two rounds, only the new log objects are listed. That finds an archive that was emptied.
constexpr base::Duration kCheckInterval = std::chrono::seconds(10);
constexpr base::Duration kLogPause = std::chrono::milliseconds(100);
constexpr base::Duration kUnfinishedAge = std::chrono::hours(24);

}  // namespace

BackupArchiver::BackupArchiver(BackupArchiverOptions options, Source source, ObjectStore* store)
    : options_(std::move(options)),
      source_(std::move(source)),
      store_(store),
      catalog_(store),
      expiry_(store, source_.clock) {}

base::Duration BackupArchiver::WindowOf(const Link& head) const {
  return options_.window != base::Duration::zero() ? options_.window
                                                   : std::chrono::milliseconds(head.window_ms());
}

bool BackupArchiver::IsRoundDue(const Link& head) const {
  base::Duration pause = kRoundInterval;
  if (head.end().revision() == round_revision_)
    pause = std::max<base::Duration>(
        pause, kPollsPerIdleRound * std::chrono::milliseconds(head.look_ms()));
  if (const base::Duration window = WindowOf(head); window != base::Duration::zero())
    pause = std::min(pause, window / 2);
  return source_.clock->Now() >= round_at_ + std::min(pause, options_.interval / 2);
}

const Manifest* BackupArchiver::NewestOf(const Link& head) const {
  return backups().empty() || backups().back().run_id() != head.run_id() ? nullptr
                                                                         : &backups().back();
}

bool BackupArchiver::IsDue(const Link& head, const std::vector<age::Recipient>& recipients) const {
  const Manifest* const newest = NewestOf(head);
  if (is_requested_ || newest == nullptr || (newest->hidden() && !IsProvisional(head)) ||
      !std::ranges::equal(newest->recipients(), RecipientTexts(recipients)))
    return true;
  // A backup from the future shows that a clock was wrong. It must not delay the next one.
  const std::chrono::milliseconds age(std::abs(source_.calendar_ms() - newest->point().time_ms()));
  // The few entries of an idle cluster need no new backup, but a long log of leases or users does.
  constexpr uint64_t kShortLog = 10'000;
  const Point& saved = newest->point();
  const Point& end = head.end();
  const bool has_writes =
      saved.revision() != end.revision() || saved.live_bytes() != end.live_bytes();
  if (saved.index() + (has_writes ? 0 : kShortLog) < end.index()) return age >= options_.interval;
  // Without writes, a backup only lets the heartbeats expire, and the bytes of deleted data.
  return newest->last_link() < head.number() && age >= std::max(options_.interval, WindowOf(head));
}

absl::Status BackupArchiver::Step() {
  const Link head = options_.head();
  if (head.number() == 0) return absl::OkStatus();
  const bool is_on_duty = (head.writer() == source_.member_id || is_requested_) &&
                          !source_.machine->lost() &&
                          source_.machine->applied().index.value() >= head.end().index();
  ASSIGN_OR_RETURN(const auto recipients, source_.RecipientsFor(head));
  const base::TimePoint now = source_.clock->Now();
  const bool is_urgent = is_on_duty ? IsDue(head, recipients) : NewestOf(head) == nullptr;
  if (!IsRoundDue(head) && !is_urgent) {
    if (!is_on_duty || now < check_due_ || head.end().revision() == checked_revision_)
      return absl::OkStatus();
    absl::Status checked = CheckLog(head, std::max(checked_link_, NewestOf(head)->first_link()));
    // A missing object may only have expired. The full round below decides that.
    if (!absl::IsDataLoss(checked)) return checked;
  }
  const bool had_backup = NewestOf(head) != nullptr;

  RETURN_IF_ERROR(catalog_.Refresh());
  if (is_on_duty) {
    const Manifest* const newest = NewestOf(head);
    absl::Status whole =
        newest != nullptr ? CheckLog(head, newest->first_link()) : absl::OkStatus();
    if (had_backup && newest == nullptr)
      whole = absl::DataLossError("the archive has lost its full backup");
    if (absl::IsDataLoss(whole)) options_.end_run(head.run_id());
    RETURN_IF_ERROR(whole);
    absl::Status done = IsDue(head, recipients) ? BackUp(head, recipients) : absl::OkStatus();
    // Also after a failure, because the archive may be full.
    if (!IsProvisional(head) && WindowOf(head) != base::Duration::zero())
      done.Update(expiry_.Run(head, WindowOf(head), &catalog_));
    done.Update(store_->DeleteUnfinished(kUnfinishedAge));
    RETURN_IF_ERROR(done);
  }
  round_at_ = now;
  round_revision_ = head.end().revision();
  // The round has included the check of the log.
  if (is_on_duty) checked_revision_ = round_revision_;
  return absl::OkStatus();
}

absl::Status BackupArchiver::CheckLog(const Link& head, uint64_t first_link) {
  RETURN_IF_ERROR(CheckLinksExist(store_, first_link, head.number()));
  checked_link_ = head.number();
  checked_revision_ = head.end().revision();
  check_due_ = source_.clock->Now() + kCheckInterval;
  return absl::OkStatus();
}

// A checkpoint keeps the files that the state has deleted since.
absl::Status BackupArchiver::CheckSpace() const {
  if (!options_.is_short_of_space()) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      "the data disk has no room to keep old files for a full backup");
}

absl::Status BackupArchiver::CopyState(const std::string& directory, Manifest* backup) const {
  const std::string with_key = options_.work_directory + "/with-key";
  RETURN_IF_ERROR(source_.machine->Checkpoint(with_key));
  const int64_t time_ms = source_.calendar_ms();
  ASSIGN_OR_RETURN(const auto engine, OpenOfflineEngine(with_key));
  ASSIGN_OR_RETURN(const store::AppliedRecord numbers, store::ReadAppliedRecord(*engine));
  ASSIGN_OR_RETURN(const base::Format format, store::ReadFormat(*engine));
  *backup->mutable_point() = PointOf(numbers, time_ms);
  backup->set_format(format);
  // With the key that signs tokens, a reader of the archive could log in to the cluster.
  const store::WriteOperation erase = {
      .family = store::Family::kAuth, .is_delete = true, .key = store::kAuthTokenKeyName};
  engine->Write({&erase, 1});
  engine->Compact(store::Family::kAuth, UINT64_MAX);
  return engine->Checkpoint(directory);
}

absl::Status BackupArchiver::BackUp(const Link& head,
                                    const std::vector<age::Recipient>& recipients) {
  Manifest backup;
  backup.set_name(NewBackupName(head.number()));
  backup.set_archive_id(head.archive_id());
  backup.set_timeline_id(head.timeline_id());
  backup.set_run_id(head.run_id());
  backup.set_timeline(head.timeline());
  backup.set_first_link(head.number());
  {
    RETURN_IF_ERROR(CheckSpace());
    RETURN_IF_ERROR(DataDir::Make(options_.work_directory));
    const absl::Cleanup remove = [this] { DataDir::RemoveAll(options_.work_directory); };
    const std::string copy = options_.work_directory + "/state";
    RETURN_IF_ERROR(CopyState(copy, &backup));
    base::LongJob job("archive backup progress", options_.pace);
    const auto on_progress = [&](double done) {
      job.Advance(done);
      return CheckSpace();
    };
    RETURN_IF_ERROR(UploadBackup(store_, copy, recipients, on_progress, &backup));
  }
  // A backup that is ahead of the log could have writes that the next timeline does not know of.
  Link newest = options_.head();
  while (newest.timeline_id() == head.timeline_id() &&
         newest.end().index() < backup.point().index()) {
    if (!source_.wait(kLogPause)) return absl::CancelledError("the server stops");
    newest = options_.head();
  }
  if (newest.timeline_id() != head.timeline_id()) return store_->Delete({{DataName(backup)}});
  backup.set_last_link(newest.number());
  // A standby of release 0.3 loads the newest backup that it can read, whoever has written it.
  backup.set_hidden(IsProvisional(newest) && backup.format() < store::kFormatOfAncestry);
  RETURN_IF_ERROR(catalog_.Add(backup));
  is_requested_ = false;
  LOG(INFO) << "archive backup written name=" << backup.name()
            << " revision=" << backup.point().revision()
            << " size_mib=" << base::MebiBytes(backup.bytes());
  return absl::OkStatus();
}

}  // namespace server::archive
