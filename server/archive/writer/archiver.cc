// SPDX-License-Identifier: Apache-2.0

#include "server/archive/writer/archiver.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/status.h"
#include "base/utf8.h"
#include "glog/logging.h"
#include "server/archive/writer/fence.h"

namespace server::archive {
namespace {

using Urgency = LogArchiver::Urgency;

// A start or a stop waits this long for the archive.
constexpr base::Duration kBriefly = std::chrono::seconds(5);
constexpr base::Duration kDrainPatience = std::chrono::seconds(30);
constexpr base::Duration kDrainPause = std::chrono::milliseconds(50);
constexpr base::Duration kBackupPauseMax = std::chrono::minutes(1);

absl::Status CheckConsent(const Link& head) {
  if (!IsProvisional(head)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("timeline ", head.timeline(),
                   " is provisional: the earlier owner is not fenced, its standbys do not follow, "
                   "and nothing expires. "
                   "If this cluster replaces that one, run `datumctl archive claim`. Otherwise use "
                   "another --archive-url"));
}

}  // namespace

Archiver::Archiver(Parts parts, std::unique_ptr<ObjectStore> store)
    : parts_(WithCallbacks(std::move(parts))),
      store_(std::move(store)),
      log_(parts_.source, parts_.records, store_.get(), parts_.interval, parts_.backups.window),
      backups_(parts_.backups, parts_.source, store_.get()),
      verifier_(parts_.verifier, parts_.source, store_.get()) {
  parts_.keep_log_after(raft::Index{});
}

Archiver::Parts Archiver::WithCallbacks(Parts parts) {
  parts.source.wait = [this](base::Duration pause) { return !backup_worker_.StopsWithin(pause); };
  parts.backups.head = [this] {
    const std::lock_guard lock(mutex_);
    return head_;
  };
  parts.backups.end_run = [this](uint64_t run_id) { log_.EndRun(run_id); };
  parts.verifier.head = parts.backups.head;
  parts.verifier.report = [this](datum::archive::Verification result, bool needs_backup) {
    log_.notes().Report(std::move(result));
    if (needs_backup) backups_.Request();
  };
  return parts;
}

void Archiver::Start() {
  has_started_ = true;
  log_worker_.Start("archive log", [this] { ArchiveLog(); });
  backup_worker_.Repeat("archive backups", [this] { return ArchiveBackups(); });
  verify_worker_.Repeat("archive verify", [this] {
    const absl::Status read = verifier_.Step();
    LOG_IF(WARNING, !read.ok() && !absl::IsCancelled(read))
        << "archive not verified error=" << base::Quoted(read.message());
    return kPollInterval;
  });
  has_polled_.get_future().wait_for(kBriefly);
}

void Archiver::Stop() {
  log_worker_.Stop();
  backup_worker_.Stop();
  verify_worker_.Stop();
  if (has_started_) has_drained_.get_future().wait_for(kBriefly);
  store_->Cancel();
  log_worker_.Join();
  backup_worker_.Join();
  verify_worker_.Join();
}

void Archiver::ArchiveLog() {
  std::unique_lock lock(log_mutex_);
  log_attempts_.Note(Poll());
  has_polled_.set_value();
  for (bool stops = false; !stops;) {
    const base::TimePoint due = parts_.gate->Now() + std::min(parts_.interval, kPollInterval);
    const absl::StatusOr<bool> more = log_.MaySkipStep() ? false : StepLog(Urgency::kWhenDue);
    log_attempts_.Note(more.status());
    const store::KvMachine& machine = *parts_.source.machine;
    if (absl::IsFailedPrecondition(more.status()) && log_.relation() == Relation::kFormerOwner &&
        !machine.fenced()) {
      // Another cluster owns the archive now. A fence in the log stops writes on all members, also
      // on those that cannot reach the archive. After a failure, the next step tries again.
      if (SetFence(*parts_.gate, true).ok())
        LOG(WARNING) << "cluster fenced by_timeline=" << log_.head().timeline();
    }
    lock.unlock();
    // The pause is never 0, so that HandOver and Claim can get the lock.
    const base::Duration pause =
        more.value_or(false) ? base::Duration::zero() : due - parts_.gate->Now();
    stops = log_worker_.StopsWithin(std::max<base::Duration>(pause, std::chrono::milliseconds(1)));
    lock.lock();
  }
  const absl::Status drained = log_.relation() == Relation::kOwner ? Drain() : absl::OkStatus();
  LOG_IF(WARNING, !drained.ok()) << "last entries not archived error="
                                 << base::Quoted(drained.message());
  has_drained_.set_value();
}

absl::Status Archiver::Poll() {
  RETURN_IF_ERROR(log_.Poll());
  ShareHead();
  return absl::OkStatus();
}

absl::StatusOr<bool> Archiver::StepLog(Urgency urgency) {
  // The lag must count while the step hangs.
  UpdateLag();
  absl::StatusOr<bool> more = log_.Step(urgency);
  ShareHead();
  return more;
}

void Archiver::ShareHead() {
  const Relation relation = log_.relation();
  parts_.set_superseded(relation == Relation::kFormerOwner);
  const bool is_owner = log_.CheckOwner().ok();
  consent_attempts_.Note(is_owner ? CheckConsent(log_.head()) : absl::OkStatus());
  // Keep the last archived entry too, because CheckOwner compares it with the archive.
  if (is_owner) parts_.keep_log_after(raft::Index(log_.head().end().index() - 1));
  const std::lock_guard lock(mutex_);
  head_ = is_owner ? log_.head() : Link();
}

absl::Status Archiver::Drain() {
  const uint64_t applied = parts_.source.machine->applied().index.value();
  const base::TimePoint deadline = parts_.gate->Now() + kDrainPatience;
  while (log_.head().end().index() < applied) {
    const uint64_t before = log_.head().number();
    RETURN_IF_ERROR(StepLog(Urgency::kAtOnce).status());
    const bool goes_on = log_.head().number() != before || parts_.source.wait(kDrainPause);
    if (!goes_on || parts_.gate->Now() > deadline)
      return absl::DeadlineExceededError("the archive is still behind");
  }
  return log_.CheckOwner();
}

base::Duration Archiver::ArchiveBackups() {
  const absl::Status stepped = backups_.Step();
  backup_attempts_.Note(stepped);
  // Each attempt flushes the state, and may upload most of it.
  backup_pause_ = std::clamp(stepped.ok() ? base::Duration::zero() : 2 * backup_pause_,
                             kPollInterval, kBackupPauseMax);
  const std::vector<Manifest>& all = backups_.backups();
  const std::lock_guard lock(mutex_);
  first_backup_ =
      all.empty() ? Manifest() : *std::ranges::find(all, all.back().run_id(), &Manifest::run_id);
  return backup_pause_;
}

base::Duration Archiver::UpdateLag() const {
  const std::lock_guard lock(mutex_);
  return lag_.Update(parts_.source.machine->applied().index.value(), head_.end().index(),
                     parts_.gate->Now());
}

StatusResponse Archiver::Status() const {
  StatusResponse status;
  status.set_role(StatusResponse::PRIMARY);
  status.set_fenced(!parts_.gate->CheckInCharge().ok());
  status.set_url(parts_.records.url);
  status.set_lag_ms(UpdateLag() / std::chrono::milliseconds(1));
  log_attempts_.AddTo(&status);
  backup_attempts_.AddTo(&status);
  consent_attempts_.AddTo(&status);
  const std::lock_guard lock(mutex_);
  status.set_timeline(head_.timeline());
  status.set_encrypted(head_.encrypted());
  status.set_revision(head_.end().revision());
  status.set_time_ms(head_.end().time_ms());
  status.set_gaps(head_.gaps());
  status.set_window_ms(head_.window_ms());
  status.set_verified_at_ms(head_.verification().succeeded_at_ms());
  status.set_verify_interval_ms(parts_.verifier.interval / std::chrono::milliseconds(1));
  // While verification is off, nothing would ever clear an old fault. So it is not shown.
  if (status.verify_interval_ms() != 0)
    status.set_damage(base::AsUtf8(head_.verification().fault()));
  if (first_backup_.run_id() == head_.run_id()) {
    status.set_recoverable_from_revision(first_backup_.point().revision());
    status.set_recoverable_from_ms(first_backup_.point().time_ms());
  }
  return status;
}

absl::Status Archiver::BackUp() {
  if (parts_.backups.head().number() == 0)
    return absl::FailedPreconditionError(
        "this member does not archive; see `datumctl archive status`");
  backups_.Request();
  return absl::OkStatus();
}

SwitchResponse Archiver::MakeSwitchResponse() const {
  SwitchResponse response;
  response.set_timeline(log_.head().timeline());
  response.set_revision(log_.head().end().revision());
  return response;
}

absl::StatusOr<SwitchResponse> Archiver::HandOver() {
  const std::lock_guard lock(log_mutex_);
  // What can fail is tried while the cluster still takes writes.
  RETURN_IF_ERROR(Poll());
  RETURN_IF_ERROR(log_.CheckOwner());
  RETURN_IF_ERROR(Drain());
  Catalog catalog(store_.get());
  RETURN_IF_ERROR(catalog.Refresh());
  if (!catalog.HasBackupOfRun(log_.head())) {
    return absl::FailedPreconditionError("the archive has no full backup for its newest log yet");
  }
  absl::Status done = SetFence(*parts_.gate, true);
  if (absl::IsFailedPrecondition(done)) return done;
  if (done.ok()) {
    done = UntilNotAborted([this]() -> absl::Status {
      RETURN_IF_ERROR(Drain());
      if (!parts_.source.machine->fenced())
        return absl::FailedPreconditionError("somebody has lifted the fence");
      return log_.NoteHandOver();
    });
  }
  if (!done.ok()) {
    return absl::Status(
        done.code(),
        absl::StrCat(done.message(),
                     ". The cluster may be fenced: repeat this, or run `datumctl archive claim`"));
  }
  LOG(WARNING) << "archive handed over revision=" << log_.head().end().revision();
  return MakeSwitchResponse();
}

absl::StatusOr<SwitchResponse> Archiver::Claim(bool force) {
  const std::lock_guard lock(log_mutex_);
  // Update the archive before the fence is lifted, so that no standby trusts an ended hand-over.
  const absl::Status claimed = UntilNotAborted([&] {
    absl::Status tried = log_.Claim(force);
    // The leader of a restored cluster asks the owner too. Wait, or each new question would abort
    // the other one.
    if (absl::IsAborted(tried) && log_.head().is_question())
      parts_.source.wait(std::chrono::seconds(8));
    return tried;
  });
  ShareHead();
  if (!force || log_.relation() == Relation::kFormerOwner) RETURN_IF_ERROR(claimed);
  SwitchResponse response = MakeSwitchResponse();
  if (!claimed.ok()) {
    response.clear_timeline();
    response.set_warning(
        absl::StrCat("until the archive knows of this, promote a standby only with --force: ",
                     claimed.message()));
  }
  RETURN_IF_ERROR(SetFence(*parts_.gate, false));
  // Archiving the entry that lifts the fence also removes the note of a hand-over, which another
  // member may have finished meanwhile.
  if (claimed.ok()) log_attempts_.Note(Drain());
  LOG(WARNING) << "archive claimed timeline=" << response.timeline();
  return response;
}

}  // namespace server::archive
