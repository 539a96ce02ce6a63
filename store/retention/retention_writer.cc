// SPDX-License-Identifier: Apache-2.0

#include "store/retention/retention_writer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/canary.h"
#include "base/status.h"
#include "store/clock/ages.h"
#include "store/clock/steps.h"
#include "store/format/errors.h"
#include "store/format/read_record.h"

namespace store {
namespace {

// The gap keeps the time, because a lookup by time must not land before the key's creation.
StoredRecord GapAt(const StoredRecord& oldest) {
  StoredRecord gap;
  gap.mutable_change()->set_key(oldest.change().key());
  gap.mutable_change()->set_mod_revision(oldest.change().mod_revision());
  gap.mutable_change()->set_written_at_ms(oldest.change().written_at_ms());
  gap.set_sub(oldest.sub());
  gap.set_is_gap(true);
  return gap;
}

}  // namespace

absl::Status RetentionWriter::Load() {
  ASSIGN_OR_RETURN(RetentionState state, ReadRetentionState(*pending_));
  state_ = std::make_shared<RetentionState>(std::move(state));
  return absl::OkStatus();
}

bool RetentionWriter::KeepsOneMore(std::string_view key, const Datum& replaced,
                                   ChangeKind change) const {
  const RuleState* const found = counts_history_ ? RuleOf(*state_, key) : nullptr;
  return found != nullptr && (change == ChangeKind::kDelete || found->rule().age_seconds() > 0 ||
                              replaced.timestamp < found->rule().versions());
}

void RetentionWriter::OnChange(Revision revision, const Change& change, const Origin& origin,
                               std::string_view message) {
  if (RuleOf(*state_, change.key) == nullptr) return;
  Change without_user = change;
  without_user.datum.origin.user = {};
  RetainedRecord shown;
  FillChange(revision, without_user, {origin.time_ms}, {}, shown.mutable_change());
  StoredRecord record = AsStored(std::move(shown));
  record.set_sub(revision.sub);
  record.set_shares_note(IsShared(origin.user, message));
  if (!record.shares_note()) {
    // Byte for byte, also if they are not UTF-8, because older members hash them so.
    record.mutable_change()->set_written_by(std::string(origin.user));
    record.mutable_change()->set_message(std::string(message));
  } else if (note_.revision != revision.main) {
    note_ = {revision.main, 0, std::string(origin.user), std::string(message)};
  }
  Put(std::move(record));
}

absl::Status RetentionWriter::LoadNote(int64_t revision) {
  if (note_.revision == revision) return absl::OkStatus();
  ASSIGN_OR_RETURN(note_, ReadNote(*pending_, revision));
  return absl::OkStatus();
}

void RetentionWriter::Put(StoredRecord record) {
  if (record.shares_note()) numbers_->retained_bytes += ShareNote(1, &note_, pending_);
  numbers_->retained_bytes += PutRetained(std::move(record), pending_);
}

absl::Status RetentionWriter::Add(StoredRecord record) {
  last_drop_ = {};
  if (record.shares_note()) {
    StoredRecord::Change& change = *record.mutable_change();
    RETURN_IF_ERROR(LoadNote(change.mod_revision()));
    if (note_.records == 0) note_ = {note_.revision, 0, change.written_by(), change.message()};
    change.clear_written_by();
    change.clear_message();
  }
  Put(std::move(record));
  return absl::OkStatus();
}

absl::Status RetentionWriter::Copy(const RetainedRecord& record) {
  StoredRecord stored = AsStored(record);
  ASSIGN_OR_RETURN(const bool exists, HasRetained(*pending_, RevisionOf(stored)));
  if (exists) return absl::OkStatus();
  stored.set_shares_note(IsShared(record.change().written_by(), stored.change().message()));
  return Add(std::move(stored));
}

void RetentionWriter::Store(RetentionState state) {
  pending_->Put(Family::kApplied, kRetentionName, pending_->Copy(state.SerializeAsString()));
  state_ = std::make_shared<RetentionState>(std::move(state));
}

int64_t RetentionWriter::NewestTime(int64_t last_ms) const {
  const ClockSteps& steps = clock().steps();
  const bool ends_with_step =
      !steps.empty() && steps.rbegin()->to().position() == numbers_->revision;
  return ends_with_step ? steps.rbegin()->to().time_ms() : last_ms;
}

int64_t RetentionWriter::NextTime(int64_t last_ms, int64_t time_ms) const {
  // Older formats cannot record a step, so they hide most of them.
  constexpr int64_t kHiddenStepMsMax = 3'600'000;
  last_ms = NewestTime(last_ms);
  const bool steps_back =
      time_ms != 0 && last_ms - time_ms > (records_clock_ ? kDisorderMsMax : kHiddenStepMsMax);
  return steps_back ? time_ms : std::max(time_ms, last_ms);
}

void RetentionWriter::OnRevision(int64_t last_ms, int64_t time_ms) {
  if (!records_clock_ || time_ms >= NewestTime(last_ms)) return;
  RetentionState state = *state_;
  AddStepBack(StampOf(numbers_->revision, NewestTime(last_ms)),
              StampOf(numbers_->revision + 1, time_ms), state.mutable_clock()->mutable_steps());
  Store(std::move(state));
}

absl::Status RetentionWriter::ApplyTick(const datum::clock::Tick& tick, int64_t time_ms,
                                        ClockRecord* clock) const {
  if (tick.has_sample()) AddSample(tick.sample(), time_ms, clock);
  if (!tick.has_step_from()) return absl::OkStatus();
  const int64_t revision =
      std::max({tick.step_from().position(), numbers_->compact_revision, TrimmedTo(trims())});
  ASSIGN_OR_RETURN(const int64_t written_ms, ReadTimeOfRevision(*pending_, revision));
  AddMeasuredStep(written_ms, tick.step_from(), StampOf(numbers_->revision, time_ms),
                  clock->mutable_steps());
  return absl::OkStatus();
}

absl::Status RetentionWriter::ApplyTrim(const datum::retention::Trim& trim, RetentionState* state) {
  if (trim.trims().edition() != trims().edition() + 1 ||
      trim.compact_revision() != numbers_->compact_revision)
    return ErrorStatus(Error::kStepOutdated);
  *state->mutable_trims() = trim.trims();
  numbers_->size_offset = std::max(numbers_->size_offset - trim.freed_bytes(),
                                   numbers_->live_bytes - numbers_->written_bytes);
  return absl::OkStatus();
}

absl::Status RetentionWriter::Apply(const datum::retention::Command& command, int64_t time_ms) {
  RetentionState state = *state_;
  Mark now;
  now.set_revision(numbers_->revision);
  now.set_time_ms(time_ms);
  if (command.has_set()) RETURN_IF_ERROR(SetRule(command.set().rule(), now, &state));
  if (command.has_remove()) RETURN_IF_ERROR(RemoveRule(command.remove().prefix(), &state));
  if (command.has_purge()) RETURN_IF_ERROR(AddPurge(command.purge(), &state));
  if (command.has_tick())
    RETURN_IF_ERROR(ApplyTick(command.tick(), time_ms, state.mutable_clock()));
  if (command.has_trim()) RETURN_IF_ERROR(ApplyTrim(command.trim(), &state));
  if (command.has_step()) RETURN_IF_ERROR(ApplyStep(command.step(), &state));
  Store(std::move(state));
  return absl::OkStatus();
}

absl::Status RetentionWriter::ApplyStep(const datum::retention::Step& step, RetentionState* state) {
  if (step.edition() != state->edition()) return ErrorStatus(Error::kStepOutdated);
  for (const datum::retention::Drop& drop : step.drops()) RETURN_IF_ERROR(Drop(drop, state));
  for (const RetainedRecord& record : step.adds()) {
    const RuleState* const rule = RuleOf(*state, record.change().key());
    if (rule == nullptr || rule->has_complete_from()) continue;
    RETURN_IF_ERROR(Copy(record));
  }
  if (step.ends_purges()) EndPurges(state);
  if (step.has_finishes()) FinishEdition(step.finishes(), state);
  return absl::OkStatus();
}

absl::Status RetentionWriter::Drop(const datum::retention::Drop& drop, RetentionState* state) {
  const Revision through{drop.revision(), drop.sub()};
  std::vector<Revision> dropped;
  bool forgets_key = false;
  const Dropped last = std::exchange(last_drop_, {});
  const bool goes_on = last.key == drop.key() && last.through < through;
  {
    RetainedCursor records(*pending_, drop.key(), goes_on ? last.through : Revision());
    forgets_key = drop.forgets_key() && records.Valid() && records.revision() == through;
    for (records.Seek(drop.key(), through); records.Valid(); records.Next()) {
      dropped.push_back(records.revision());
    }
    RETURN_IF_ERROR(records.status());
  }
  if (goes_on) dropped.push_back(last.gap);
  if (!forgets_key && !dropped.empty()) last_drop_ = {drop.key(), through, dropped.back()};
  for (const Revision revision : dropped) {
    ASSIGN_OR_RETURN(const StoredRecord record, ReadStored(*pending_, revision));
    if (record.shares_note()) {
      RETURN_IF_ERROR(LoadNote(revision.main));
      numbers_->retained_bytes += ShareNote(-1, &note_, pending_);
    }
    numbers_->retained_bytes -= DeleteRetained(record, pending_);
    if (!forgets_key && revision == dropped.back()) Put(GapAt(record));
    if (forgets_key && revision == through && !base::Planted("retained-key-forgotten-silently")) {
      Mark deleted_at;
      deleted_at.set_revision(revision.main);
      deleted_at.set_time_ms(record.change().written_at_ms());
      NoteForgotten(drop.key(), deleted_at, state);
    }
  }
  return absl::OkStatus();
}

}  // namespace store
