// SPDX-License-Identifier: Apache-2.0

#include "server/archive/recovery/time_cut.h"

#include <algorithm>
#include <iterator>

#include "base/status.h"
#include "server/archive/layout/chain.h"
#include "server/archive/recovery/log_reader.h"

namespace server::archive {
namespace {

absl::Status ScanSteps(const RecoveryOptions& options, uint64_t first, uint64_t last,
                       store::ClockSteps* steps) {
  LogReader reader(options.store, first, last);
  for (Link previous; reader.next() <= last;) {
    RETURN_IF_ERROR(reader.Advance());
    const Link& link = reader.link();
    // An object may be for an older key than the one that the replay needs.
    const auto entries =
        reader.EntriesAfter(raft::Index(link.end().index() - link.entries()), options.identities)
            .value_or(std::vector<raft::EntryRef>());
    const int64_t time_ms = FindSteps(previous, entries, link, steps);
    previous = link;
    previous.mutable_end()->set_time_ms(time_ms);
    RETURN_IF_ERROR(options.on_replay(0, last + 1 - first));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<store::ClockSteps> StepsAround(const RecoveryOptions& options,
                                              const std::vector<Manifest>& backups,
                                              const Link& head) {
  if (!options.target.time_ms || backups.empty()) return store::ClockSteps();
  const auto is_older = [&](const Manifest& backup) {
    return backup.point().time_ms() <= options.target.time_ms;
  };
  // The scan begins at the backup before the first one that is newer than the target or out of
  // order. It ends at a backup after the last one that is older than the target.
  auto begin = backups.begin();
  while (std::next(begin) != backups.end() && is_older(*begin) && is_older(begin[1]) &&
         begin->point().time_ms() <= begin[1].point().time_ms())
    ++begin;
  auto end = std::find_if(backups.rbegin(), backups.rend(), is_older).base();
  if (end != backups.end())
    end = std::min_element(end, backups.end(), [](const auto& a, const auto& b) {
      return a.point().time_ms() < b.point().time_ms();
    });
  const bool ends_early = end != backups.end() && end->point().time_ms() <= head.end().time_ms();
  const uint64_t first = begin->first_link();
  uint64_t last = ends_early ? end->last_link() : head.number();
  if (head.steps_to() == head.number())
    last = std::min(last, std::max<uint64_t>(head.steps_from(), 1) - 1);
  if (last < first) return head.steps();
  store::ClockSteps steps;
  for (const auto& step : head.steps()) {
    if (step.to().link() <= first) *steps.Add() = step;
  }
  // Ignore a damaged object here. The replay reports it if it needs that object.
  if (absl::Status read = ScanSteps(options, first, last, &steps); !IsFaultOfObject(read))
    RETURN_IF_ERROR(read);
  for (const auto& step : head.steps()) {
    if (step.to().link() > last) *steps.Add() = step;
  }
  return steps;
}

bool TimeCut::Overlaps(uint32_t timeline) const {
  return stretch_.begin.position() < PositionOf(timeline + 1, 0) &&
         PositionOf(timeline, 0) <= stretch_.end.position();
}

bool TimeCut::Precedes(const Manifest& backup) const {
  return PositionOf(backup.timeline(), backup.point().index()) <= stretch_.begin.position();
}

bool TimeCut::IsNear(const Manifest& backup) const {
  return !Precedes(backup) && !store::GoesBack(time_ms_, backup.point().time_ms());
}

bool TimeCut::MayBeginWith(const Manifest& backup, ObjectStore* store) const {
  if (Precedes(backup)) return true;
  if (backup.point().time_ms() > time_ms_ || backup.first_link() >= stretch_.end.link() ||
      PositionOf(backup.timeline(), backup.point().index()) > stretch_.end.position())
    return false;
  if (!IsNear(backup)) return true;
  // The replay reports an object that it cannot read.
  const absl::StatusOr<HashedLink> before = ReadLink(store, backup.first_link());
  return !before.ok() || before->link.end().time_ms() <= time_ms_;
}

bool TimeCut::Confirm(const Manifest& backup, ObjectStore* store) {
  if (time_ms_ == INT64_MAX || Precedes(backup)) return true;
  const absl::StatusOr<HashedLink> before = ReadLink(store, backup.first_link());
  if (before.ok() && store::GoesBack(before->link.end().time_ms(), backup.point().time_ms()))
    return false;
  return NoteTime(backup.point().time_ms());
}

bool TimeCut::NoteTime(int64_t time_ms) {
  is_reached_ |= time_ms >= time_ms_;
  if (time_ms > time_ms_) {
    match_.after_ms = std::min(match_.after_ms, time_ms);
  } else {
    match_.before_ms = std::max(match_.before_ms, time_ms);
  }
  return time_ms <= time_ms_;
}

size_t TimeCut::Count(const Link& link, std::span<const raft::EntryRef> entries) {
  if (time_ms_ == INT64_MAX) return entries.size();
  size_t count = 0;
  for (size_t i = 0; i < entries.size(); ++i) {
    const int64_t position = PositionOf(link.timeline(), entries[i]->index.value());
    const bool precedes = position <= stretch_.begin.position();
    const int64_t taken_at = precedes ? 0 : TimeOf(*entries[i]);
    is_final_ = position > stretch_.end.position() || (taken_at != 0 && !NoteTime(taken_at));
    if (is_final_) return count;
    if (precedes || taken_at != 0) count = i + 1;
  }
  is_reached_ |= PositionOf(link) >= stretch_.end.position();
  if (link.number() < stretch_.begin.link()) return count;
  if (link.number() >= stretch_.end.link()) {
    is_final_ = PositionOf(link) >= stretch_.end.position();
    return count;
  }
  is_final_ = link.end().time_ms() - store::kDisorderMsMax > time_ms_;
  return NoteTime(link.end().time_ms()) ? entries.size() : count;
}

}  // namespace server::archive
