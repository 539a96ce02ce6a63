// SPDX-License-Identifier: Apache-2.0

#include "server/archive/recovery/recovery.h"

#include <algorithm>
#include <span>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/calendar.h"
#include "base/status.h"
#include "server/archive/layout/catalog.h"
#include "server/archive/layout/full_backup.h"
#include "server/archive/layout/timeline.h"
#include "server/archive/recovery/log_reader.h"
#include "server/archive/recovery/time_cut.h"
#include "server/backups/offline_state.h"
#include "server/disk/data_dir.h"
#include "store/format/read_record.h"

namespace server::archive {
namespace {

bool Precedes(const Manifest& backup, const Target& target) {
  return (target.timeline == 0 || target.timeline == backup.timeline()) &&
         backup.point().revision() <= target.revision.value_or(INT64_MAX);
}

// A backup at the revision itself may have later changes of users or leases.
bool IsLastChoice(const Manifest& backup, const Target& target, const TimeCut& cut) {
  return backup.point().revision() == target.revision || cut.IsNear(backup);
}

// The backups that may lead to the target, the best one first.
std::vector<Manifest> BackupsFor(const RecoveryOptions& options, const TimeCut& cut,
                                 const std::vector<Manifest>& all, const Link& head) {
  const Target& target = options.target;
  std::vector<Manifest> found;
  for (size_t i = all.size(); i-- > 0;) {
    if (target.timeline == 0 && std::ranges::contains(head.abandoned(), all[i].timeline()))
      continue;
    if (Precedes(all[i], target) && cut.MayBeginWith(all[i], options.store) &&
        (found.empty() || all[i].timeline_id() == found[0].timeline_id()))
      found.push_back(all[i]);
  }
  const auto run_end = std::ranges::find_if(
      found, [&](const Manifest& backup) { return backup.run_id() != found[0].run_id(); });
  std::stable_partition(found.begin(), run_end,
                        [&](const Manifest& backup) { return !IsLastChoice(backup, target, cut); });
  return found;
}

absl::Status NoBackup(const Target& target, const Catalog& catalog) {
  std::string text;
  for (const absl::Status& fault : catalog.faults()) absl::StrAppend(&text, fault.message(), "; ");
  for (const Manifest& backup : catalog.backups()) {
    if (!Precedes(backup, {.timeline = target.timeline})) continue;
    return absl::OutOfRangeError(
        absl::StrCat(text, "no full backup is that old. The first moment that can be reached is ",
                     MomentText(backup.point())));
  }
  return absl::FailedPreconditionError(
      absl::StrCat(text, target.timeline == 0 ? "the archive" : "that timeline",
                   " has no full backup. No moment can be reached"));
}

// One attempt to reach the target: loads one backup, and applies the log after it.
class Replay {
 public:
  Replay(const RecoveryOptions& options, const Manifest& backup, uint64_t last_link, Pin* pin,
         TimeCut* cut)
      : options_(options),
        target_(options.target),
        backup_(backup),
        last_link_(last_link),
        pin_(pin),
        cut_(cut),
        reached_(backup.point()) {}

  absl::Status Load(const std::string& directory) {
    DataDir::RemoveAll(directory);
    RETURN_IF_ERROR(DownloadBackup(
        options_.store, backup_, options_.identities, directory, [this](double done) {
          pin_->Hold(0);
          return options_.on_download(
              static_cast<uint64_t>(done * static_cast<double>(backup_.bytes())), backup_.bytes());
        }));
    ASSIGN_OR_RETURN(machine_, OpenOfflineState(directory));
    if (!cut_->IsNear(backup_)) return absl::OkStatus();
    return machine_->WithView([this](const auto& view) { return CheckHasNoLaterWrite(*view); });
  }

  absl::Status Run() {
    const absl::Status ended = ApplyLog();
    if (!absl::IsOutOfRange(ended) && !IsFaultOfObject(ended)) RETURN_IF_ERROR(ended);
    if (!ended.ok() && !cut_->is_reached()) {
      return {ended.code(),
              absl::StrCat(ended.message(), ". The last moment that can be reached is ",
                           MomentText(reached_), " of timeline ", backup_.timeline())};
    }
    machine_->Flush();
    return CheckReplayed(*machine_, {});
  }

  Recovered TakeResult() {
    if (target_.time_ms.has_value()) reached_.set_time_ms(*target_.time_ms);
    return {.machine = std::move(machine_), .backup = backup_, .point = reached_};
  }

 private:
  absl::Status CheckHasNoLaterWrite(const store::View& view) const {
    ASSIGN_OR_RETURN(const int64_t time_ms,
                     store::ReadTimeOfRevision(*view.reader, view.numbers.revision));
    if (time_ms <= target_.time_ms) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat(backup_.name(), " has a later write, of ", TimeText(time_ms)));
  }

  // Returns OK when the state has reached the target.
  absl::Status ApplyLog() {
    const bool wants_end = !target_.revision.has_value() && !target_.time_ms.has_value();
    LogReader reader(options_.store, backup_.first_link(), last_link_);
    while (machine_->revision() != target_.revision) {
      if (reader.next() > last_link_) {
        return wants_end ? absl::OkStatus()
                         : absl::OutOfRangeError("the archive ends before that moment");
      }
      RETURN_IF_ERROR(reader.Advance());
      const Link& link = reader.link();
      if (link.timeline_id() != backup_.timeline_id()) {
        if (wants_end && target_.timeline != 0) return absl::OkStatus();
        return absl::OutOfRangeError(
            absl::StrCat("timeline ", link.timeline(), " begins at ", LinkName(link.number()),
                         ", and no full backup of it leads to that moment"));
      }
      if (link.run_id() != backup_.run_id()) {
        return absl::OutOfRangeError("the log has a gap before " + LinkName(link.number()));
      }
      ASSIGN_OR_RETURN(const bool is_there, Apply(reader));
      if (is_there) break;
      pin_->Hold(0);
      RETURN_IF_ERROR(options_.on_replay(reader.next() - backup_.first_link(),
                                         last_link_ + 1 - backup_.first_link()));
    }
    return absl::OkStatus();
  }

  // True if the time of the target has passed.
  absl::StatusOr<bool> Apply(const LogReader& reader) {
    const Link& link = reader.link();
    ASSIGN_OR_RETURN(
        auto entries,
        reader.EntriesAfter(machine_->applied().index + undecided_.size(), options_.identities));
    entries.insert(entries.begin(), undecided_.begin(), undecided_.end());
    const size_t in_time = cut_->Count(link, entries);
    undecided_.assign(entries.begin() + static_cast<ptrdiff_t>(in_time), entries.end());
    const size_t applied = ApplyEntries(std::span(entries).first(in_time), machine_.get(),
                                        target_.revision.value_or(INT64_MAX));
    RETURN_IF_ERROR(CheckReplayed(*machine_, link));
    if (applied > 0) RETURN_IF_ERROR(TidyOfflineState(machine_.get()));
    reached_.set_index(machine_->applied().index.value());
    reached_.set_revision(machine_->revision());
    const int64_t written_at =
        machine_->revision() == target_.revision ? TimeOf(*entries[applied - 1]) : 0;
    reached_.set_time_ms(written_at != 0                         ? written_at
                         : link.number() == backup_.first_link() ? reached_.time_ms()
                                                                 : link.end().time_ms());
    return cut_->is_final();
  }

  const RecoveryOptions& options_;
  const Target& target_;
  const Manifest& backup_;
  const uint64_t last_link_;
  Pin* const pin_;
  TimeCut* const cut_;
  std::unique_ptr<store::KvMachine> machine_;
  Point reached_;
  // Entries without a time, at the end of the last object.
  std::vector<raft::EntryRef> undecided_;
};

absl::StatusOr<Recovered> RecoverUpTo(TimeCut* cut, const RecoveryOptions& options,
                                      const Catalog& catalog, const Link& head, Pin* pin,
                                      const std::string& directory) {
  const std::vector<Manifest> backups = BackupsFor(options, *cut, catalog.backups(), head);
  if (backups.empty()) return NoBackup(options.target, catalog);
  const TimeCut unused = *cut;
  // The log objects up to each backup have existed, even if the end of the log is missing now.
  const uint64_t last_link = std::max(head.number(), catalog.backups().back().last_link());
  std::vector<absl::Status> faults = catalog.faults();
  // An older backup would meet the same fault in the log.
  absl::Status log_fault;
  for (const Manifest& backup : backups) {
    if (!log_fault.ok() && !IsLastChoice(backup, options.target, unused)) continue;
    *cut = unused;
    if (!cut->Confirm(backup, options.store)) continue;
    Replay replay(options, backup, last_link, pin, cut);
    absl::Status loaded = replay.Load(directory);
    if (IsFaultOfObject(loaded) || absl::IsFailedPrecondition(loaded)) {
      faults.push_back(absl::IsNotFound(loaded) ? absl::DataLossError(loaded.message()) : loaded);
      continue;
    }
    if (absl::IsCancelled(loaded)) return loaded;
    log_fault = loaded.ok() ? replay.Run() : loaded;
    if (!log_fault.ok()) continue;
    Recovered recovered = replay.TakeResult();
    recovered.newest_timeline_id = head.timeline_id();
    recovered.highest_revision = catalog.HighestRevision(head);
    const uint32_t silent = head.unasked().silent_timeline();
    if (IsProvisional(head) && backup.timeline() > silent) recovered.silent_timeline = silent;
    recovered.faults = std::move(faults);
    return recovered;
  }
  if (absl::IsOutOfRange(log_fault) && options.target.timeline == 0 &&
      catalog.backups()[0].timeline() != backups[0].timeline()) {
    log_fault = absl::OutOfRangeError(
        absl::StrCat(log_fault.message(),
                     ". --timeline of `datumctl archive restore` chooses an older timeline"));
  }
  if (faults.empty()) return log_fault.ok() ? NoBackup(options.target, catalog) : log_fault;
  if (!log_fault.ok())
    return absl::Status(log_fault.code(),
                        absl::StrCat(faults[0].message(), "; ", log_fault.message()));
  return absl::Status(faults[0].code(),
                      absl::StrCat(faults[0].message(), ". No moment of timeline ",
                                   backups[0].timeline(), " up to that one can be reached"));
}

}  // namespace

absl::Status CheckReplayed(const store::KvMachine& machine, const Link& link) {
  if (machine.lost()) return absl::InternalError("the state on this disk is damaged");
  const Point& end = link.end();
  if (!end.has_live_bytes() || machine.applied().index.value() != end.index())
    return absl::OkStatus();
  if (machine.revision() == end.revision() &&
      std::cmp_equal(machine.logical_bytes(), end.live_bytes()))
    return absl::OkStatus();
  return absl::InternalError(absl::StrCat(
      "the replay of ", LinkName(link.number()), " has led to revision ", machine.revision(),
      " with ", machine.logical_bytes(), " bytes, but the cluster had revision ", end.revision(),
      " with ", end.live_bytes()));
}

absl::StatusOr<Recovered> Recover(const RecoveryOptions& options, const std::string& directory) {
  Catalog catalog(options.store);
  Pin pin(options.store);
  RETURN_IF_ERROR(catalog.RefreshPinned(&pin));
  const base::SystemClock clock;
  Chain chain(options.store, &clock);
  RETURN_IF_ERROR(chain.Refresh());

  ASSIGN_OR_RETURN(const store::ClockSteps steps,
                   StepsAround(options, catalog.backups(), chain.head()));
  const int64_t time_ms = options.target.time_ms.value_or(INT64_MAX);
  if (const int64_t ago_ms = options.target.ago_ms; ago_ms != 0)
    RETURN_IF_ERROR(store::CheckAgo(steps, time_ms + ago_ms, ago_ms));
  Recovered recovered;
  const auto replay = [&](const store::Stretch& stretch) -> absl::StatusOr<store::Match> {
    TimeCut cut(time_ms, stretch);
    if (!steps.empty() && options.target.timeline != 0 && !cut.Overlaps(options.target.timeline))
      return absl::NotFoundError("another timeline");
    // Close the last result, because the next replay reuses its directory.
    recovered.machine = nullptr;
    ASSIGN_OR_RETURN(recovered, RecoverUpTo(&cut, options, catalog, chain.head(), &pin, directory));
    store::Match match = cut.match();
    match.revision = recovered.point.revision();
    match.position = PositionOf(recovered.backup.timeline(), recovered.point.index());
    if (chain.head().timeline() > 1) match.timeline = recovered.backup.timeline();
    return match;
  };
  RETURN_IF_ERROR(store::MomentOfTime(steps, time_ms,
                                      std::max(base::CalendarMs(), chain.head().end().time_ms()),
                                      replay)
                      .status());
  return recovered;
}

}  // namespace server::archive
