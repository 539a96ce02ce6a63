// SPDX-License-Identifier: Apache-2.0

#include "server/archive/standby/standby.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/calendar.h"
#include "base/status.h"
#include "glog/logging.h"
#include "store/ancestry/ancestry.h"
#include "store/backup/new_cluster.h"

namespace server::archive {
namespace {

using std::chrono::milliseconds;

constexpr base::Duration kPollPause = milliseconds(250);
// After this time without writes, a standby polls less often.
constexpr base::Duration kIdleAfter = std::chrono::seconds(10);
constexpr int kPollsPerHead = 8;
// A forced promotion waits this long for the next byte.
constexpr base::Duration kForcedPatience = std::chrono::seconds(8);
constexpr base::Duration kReloadPauseMax = std::chrono::minutes(5);
constexpr base::Duration kStuckAfter = std::chrono::seconds(30);

// A standby that is more log objects behind than this pins them, so that they do not expire.
constexpr uint64_t kPinnedBehind = 10;

// The primary may have gone on without the archive. A promotion skips more revisions than it can
// have made since.
constexpr int64_t kBumpMin = 1'000'000'000;
constexpr int64_t kBumpPerMs = 1000;

absl::Status WithForceHint(const absl::Status& status) {
  return {status.code(),
          absl::StrCat(status.message(),
                       ". --force promotes what the standby has, without any later writes")};
}

// For a primary that has not answered: returns why it may still take writes, or "".
std::string PromotionWarning(const Chain& chain) {
  const Link& head = chain.head();
  if (head.place() != 0 && head.place() != chain.location_id()) {
    return "the primary has written to another folder or bucket. If this archive is a copy, the "
           "primary is not fenced: stop the primary, and the job that copies";
  }
  return head.handed_over() ? "the primary has not confirmed its hand-over, and may have taken "
                              "writes since. So this switch counts as unplanned"
                            : "";
}

absl::Status NotACluster() {
  return absl::FailedPreconditionError(
      "this server is a standby. `datumctl standby promote` makes it a cluster");
}

}  // namespace

Standby::Standby(Parts parts, std::unique_ptr<ObjectStore> store, StandbyState state)
    : parts_(std::move(parts)),
      store_(std::make_unique<WatchedStore>(std::move(store))),
      state_(std::move(state)),
      follower_(parts_.config, parts_.storage, store_.get(), state_),
      chain_(store_.get(), parts_.clock),
      pin_(store_.get()),
      last_(follower_.last()) {
  self_.set_cluster_id(state_.cluster_id());
  self_.add_directories(state_.data_dir_uuid());
}

void Standby::Start() {
  worker_.Repeat("standby", [this] { return Step(); });
}

void Standby::Stop() {
  worker_.Stop();
  store_->Cancel();
  worker_.Join();
  const std::lock_guard no_promotion_runs(work_mutex_);
}

std::optional<base::Duration> Standby::Step() {
  if (promotion_waits_) return kPollPause;
  const std::lock_guard lock(work_mutex_);
  if (state_.stage() != StandbyState::FOLLOWING) return std::nullopt;
  absl::Status status;
  if (parts_.clock->Now() >= head_poll_due_) {
    status = PollHead();
    status.Update(NoteProgress());
  }
  const absl::StatusOr<bool> more = status.ok() ? Follow() : status;
  if (more.ok()) followed_at_ = parts_.clock->Now();
  if (more.ok() && !*more && !state_.has_caught_up()) {
    state_.set_has_caught_up(true);
    status = WriteStandbyState(parts_.config->data_dir, state_);
  }
  // An operator must be able to promote a standby that is stuck.
  if (state_.has_caught_up() || followed_at_ + kStuckAfter < parts_.clock->Now()) may_serve_ = true;
  if (status.ok() && !more.ok()) {
    // The process has ended during a promotion, after it had taken the archive. Finish the
    // promotion.
    if (OwnsArchive() && absl::IsOutOfRange(more.status())) {
      status = Commit(chain_.head().end().revision(), /*has_archive=*/true);
    } else if (!absl::IsUnavailable(more.status())) {
      status = Reload();
    }
    status.Update(more.status());
  }
  if (state_.stage() != StandbyState::FOLLOWING) return std::nullopt;
  attempts_.Note(status);
  return more.value_or(false) ? base::Duration::zero() : status.ok() ? PollPause() : kPollPause;
}

base::Duration Standby::PollPause() const {
  const base::Duration of_members = milliseconds(follower_.last().look_ms());
  if (of_members > kIdlePollInterval) return std::min(of_members, kHeartbeatInterval);
  return parts_.clock->Now() < written_at_ + kIdleAfter ? kPollPause : kIdlePollInterval / 2;
}

// The follower alone cannot tell a missing object from one that is still to come.
absl::Status Standby::PollHead() {
  RETURN_IF_ERROR(chain_.Refresh());
  const Link& head = chain_.head();
  if (head.archive_id() != state_.backup().archive_id()) {
    // This state may be the last copy.
    return absl::FailedPreconditionError(
        head.number() == 0
            ? "the archive is empty"
            : "another archive has replaced the one that this standby has followed. "
              "This may be the last copy of the old data. Save it with `datumctl snapshot save`. "
              "To follow the new archive, start on another data directory");
  }
  RETURN_IF_ERROR(follower_.Realign(&chain_));
  follower_.Expect(head.number());
  head_poll_due_ = parts_.clock->Now() + std::min(kPollsPerHead * PollPause(), kHeartbeatInterval);
  return absl::OkStatus();
}

absl::Status Standby::NoteProgress() {
  const uint64_t taken = follower_.last().number();
  const bool is_behind = taken + kPinnedBehind < chain_.head().number();
  if (!is_behind) pin_.Release();
  // Without progress, do not renew the pin. A stuck standby must not keep objects forever.
  if (taken == state_.last().number()) return absl::OkStatus();
  if (is_behind) pin_.Hold(taken);
  *state_.mutable_last() = follower_.last();
  return WriteStandbyState(parts_.config->data_dir, state_);
}

absl::StatusOr<bool> Standby::Follow() {
  const int64_t began_ms = base::CalendarMs();
  ASSIGN_OR_RETURN(const bool more, follower_.Step());
  const std::lock_guard lock(mutex_);
  if (last_.end().revision() != follower_.last().end().revision())
    written_at_ = parts_.clock->Now();
  last_ = follower_.last();
  if (!more) caught_up_at_ms_ = began_ms;
  return more;
}

absl::Status Standby::Reload() {
  if (parts_.clock->Now() < reload_due_ || OwnsArchive()) return absl::OkStatus();
  Catalog catalog(store_.get());
  RETURN_IF_ERROR(catalog.Refresh());
  reload_due_ = parts_.clock->Now() + kPollInterval;
  RETURN_IF_ERROR(chain_.Refresh());
  const auto found = std::find_if(
      catalog.backups().rbegin(), catalog.backups().rend(),
      [&](const Manifest& backup) { return MayLoad(backup, follower_.last(), chain_.head()); });
  if (found == catalog.backups().rend()) return absl::OkStatus();
  const Manifest& newest = *found;
  const store::KvMachine& machine = *parts_.storage->machine;
  const bool is_beyond =
      newest.first_link() > follower_.last().number() && newest.name() != state_.backup().name();
  if (newest.archive_id() != state_.backup().archive_id() || !(is_beyond || machine.lost()))
    return absl::OkStatus();
  pin_.Release();
  absl::Status staged = StageBackup(
      *parts_.config, store_.get(), newest, [this] { return promotion_waits_.load(); }, &state_);
  if (staged.ok()) parts_.restart();
  reload_pause_ = std::clamp(2 * reload_pause_, kPollInterval, kReloadPauseMax);
  reload_due_ = parts_.clock->Now() + reload_pause_;
  return staged;
}

StatusResponse Standby::Status() const {
  StatusResponse status;
  status.set_role(StatusResponse::STANDBY);
  status.set_url(parts_.config->archive.standby_of);
  status.set_revision(parts_.storage->machine->revision());
  attempts_.AddTo(&status);
  const std::lock_guard lock(mutex_);
  status.set_timeline(last_.timeline());
  status.set_encrypted(last_.encrypted());
  status.set_gaps(last_.gaps());
  const int64_t time_ms = last_.end().time_ms();
  status.set_time_ms(time_ms);
  // Silence means that the primary is idle, until its heartbeat is overdue.
  const int64_t now_ms = base::CalendarMs();
  const bool is_idle =
      last_.end().has_live_bytes() &&
      milliseconds(now_ms - time_ms) < kHeartbeatInterval * 5 / 4 + milliseconds(last_.look_ms());
  status.set_lag_ms(
      std::max<int64_t>(now_ms - (is_idle ? std::max(caught_up_at_ms_, time_ms) : time_ms), 0));
  return status;
}

absl::Status Standby::CatchUp() {
  follower_.Expect(chain_.head().number());
  while (follower_.last().number() < chain_.head().number()) RETURN_IF_ERROR(Follow().status());
  return absl::OkStatus();
}

absl::StatusOr<int64_t> Standby::FirstRevision(Answer answer) const {
  const Link& head = chain_.head();
  const Link& last = follower_.last();
  const int64_t revision = parts_.storage->machine->revision();
  if (answer == Answer::kHandedOver) return revision;
  store::Ancestry ancestry;
  RETURN_IF_ERROR(
      parts_.storage->machine->WithView([&](const std::shared_ptr<const store::View>& view) {
        ASSIGN_OR_RETURN(ancestry, store::ReadAncestry(*view->reader));
        return absl::OkStatus();
      }));
  const int64_t silent_ms = std::max<int64_t>(base::CalendarMs() - last.end().time_ms(), 0);
  const int64_t above = std::max({revision, ancestry.highest_revision(), last.highest_revision(),
                                  head.highest_revision(), head.end().revision()}) +
                        kBumpMin + silent_ms * kBumpPerMs;
  // A round number is easy to recognise.
  return (above / kBumpMin + 1) * kBumpMin;
}

absl::Status Standby::TakeArchive(bool force, std::string* warning) {
  RETURN_IF_ERROR(force ? PollHead() : WithForceHint(PollHead()));
  absl::Status whole = CatchUp();
  if (OwnsArchive()) return absl::OkStatus();
  Answer answer = Answer::kNone;
  if (whole.ok() && !force) {
    // Commit then has little left to flush.
    auto flush = std::async(std::launch::async, [this] { parts_.storage->machine->Flush(); });
    ASSIGN_OR_RETURN(answer, AskOwner(&chain_, 0, [this](base::Duration pause) {
                       return !worker_.StopsWithin(pause);
                     }));
    flush.get();
    whole = CatchUp();
  }
  if (parts_.storage->machine->lost()) return whole;
  if (!force) RETURN_IF_ERROR(WithForceHint(whole));
  *warning = answer == Answer::kNone ? PromotionWarning(chain_) : "";
  if (!whole.ok()) {
    absl::StrAppend(warning, warning->empty() ? "" : "; ",
                    "the archive has more than this server could take: ", whole.message());
  }
  ASSIGN_OR_RETURN(const int64_t revision, FirstRevision(answer));
  Point start;
  start.set_index(store::kFirstPosition.index.value());
  start.set_term(store::kFirstPosition.term.value());
  start.set_revision(revision);
  start.set_time_ms(base::CalendarMs());
  Link link = chain_.Next();
  BeginTimeline(self_, start, &link);
  link.set_writer(state_.member_id());
  link.set_place(chain_.location_id());
  return chain_.Append(std::move(link));
}

absl::Status Standby::Commit(int64_t revision, bool has_archive) {
  store::KvMachine& machine = *parts_.storage->machine;
  machine.Flush();
  if (machine.lost()) return absl::DataLossError("the state of this standby is damaged");
  StandbyState next = state_;
  next.set_stage(StandbyState::PROMOTING);
  next.set_bump_revision(revision - machine.revision());
  if (!has_archive) {
    const bool knows_head = chain_.head().archive_id() == state_.backup().archive_id();
    next.mutable_lineage()->set_timeline_id(
        (knows_head ? chain_.head() : follower_.last()).timeline_id());
    next.mutable_lineage()->set_forced(true);
  }
  RETURN_IF_ERROR(WriteStandbyState(parts_.config->data_dir, next));
  state_ = std::move(next);
  LOG(WARNING) << "standby promoted last_revision=" << machine.revision()
               << " revision=" << revision;
  if (has_archive) pin_.Release();
  parts_.restart();
  return absl::OkStatus();
}

void Standby::GiveUpIfSilent(base::Worker* done) {
  uint64_t seen = UINT64_MAX;
  for (base::TimePoint due; !done->StopsWithin(kPollPause);) {
    const std::lock_guard lock(mutex_);
    if (const uint64_t progress = store_->activity() + last_.number();
        std::exchange(seen, progress) != progress)
      due = parts_.clock->Now() + kForcedPatience +
            2 * milliseconds(std::max<int64_t>(int64_t{last_.upload_ms()} - last_.look_ms(), 0));
    if (parts_.clock->Now() < due) continue;
    has_given_up_ = true;
    return store_->Cancel();
  }
}

absl::StatusOr<SwitchResponse> Standby::Promote(bool force) {
  // If the watchdog has cancelled the store, only a restart opens it again.
  absl::Cleanup reopen = [this] {
    if (has_given_up_) parts_.restart();
  };
  base::Worker watchdog;
  if (force) watchdog.Start("promotion", [&] { GiveUpIfSilent(&watchdog); });
  promotion_waits_ = true;
  const std::lock_guard lock(work_mutex_);
  promotion_waits_ = false;
  if (state_.stage() != StandbyState::FOLLOWING || parts_.storage->machine->lost()) {
    return absl::UnavailableError("the standby is replacing its state; try again");
  }
  SwitchResponse response;
  absl::Status taken;
  UntilNotAborted([&] {
    taken = TakeArchive(force, response.mutable_warning());
    // Retry a lost race after a hand-over too, because a fenced primary still archives its logins.
    return force || chain_.head().handed_over() ? taken : absl::OkStatus();
  }).IgnoreError();
  watchdog.Stop();
  watchdog.Join();
  if (!taken.ok() && has_given_up_) taken = absl::UnavailableError("the archive does not answer");
  if (!force || absl::IsCancelled(taken)) RETURN_IF_ERROR(taken);
  response.set_revision(parts_.storage->machine->revision());
  if (taken.ok()) {
    response.set_timeline(chain_.head().timeline());
    response.set_new_revision(chain_.head().end().revision());
  } else {
    ASSIGN_OR_RETURN(const int64_t revision, FirstRevision(Answer::kNone));
    response.set_new_revision(revision);
    response.set_warning(
        absl::StrCat("the old primary is not fenced until this cluster archives to the same URL: ",
                     taken.message()));
    if (const int64_t known = chain_.head().end().revision(); known > response.revision())
      absl::StrAppend(response.mutable_warning(), "; it has writes up to revision ", known,
                      " that this server lacks");
  }
  RETURN_IF_ERROR(Commit(response.new_revision(), taken.ok()));
  std::move(reopen).Cancel();
  return response;
}

absl::Status Standby::BackUp() { return NotACluster(); }

absl::StatusOr<SwitchResponse> Standby::HandOver() { return NotACluster(); }

absl::StatusOr<SwitchResponse> Standby::Claim(bool force) { return NotACluster(); }

}  // namespace server::archive
