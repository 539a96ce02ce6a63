// SPDX-License-Identifier: Apache-2.0

#include "store/retention/retention_writer.h"

#include <utility>
#include <vector>

#include "base/canary.h"
#include "base/status.h"
#include "store/format/errors.h"

namespace store {
namespace {

// The gap keeps the time, because a lookup by time must not land before the key's creation.
RetainedRecord GapAt(const RetainedRecord& oldest) {
  RetainedRecord gap;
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

void RetentionWriter::OnChange(Revision revision, const Change& change, const Origin& origin,
                               std::string_view message) {
  if (RuleOf(*state_, change.key) == nullptr) return;
  RetainedRecord record;
  FillChange(revision, change, origin, message, record.mutable_change());
  record.set_sub(revision.sub);
  Add(std::move(record));
}

void RetentionWriter::Add(RetainedRecord record) {
  numbers_->retained_bytes += PutRetained(std::move(record), pending_);
}

void RetentionWriter::Store(RetentionState state) {
  pending_->Put(Family::kApplied, kRetentionName, pending_->Copy(state.SerializeAsString()));
  state_ = std::make_shared<RetentionState>(std::move(state));
}

absl::Status RetentionWriter::Apply(const datum::retention::Command& command, int64_t time_ms) {
  RetentionState state = *state_;
  Mark now;
  now.set_revision(numbers_->revision);
  now.set_time_ms(time_ms);
  if (command.has_set()) RETURN_IF_ERROR(SetRule(command.set().rule(), now, &state));
  if (command.has_remove()) RETURN_IF_ERROR(RemoveRule(command.remove().prefix(), &state));
  if (command.has_purge()) RETURN_IF_ERROR(AddPurge(command.purge(), &state));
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
    ASSIGN_OR_RETURN(const bool exists, HasRetained(*pending_, RevisionOf(record)));
    if (!exists) Add(record);
  }
  if (step.has_finishes()) FinishEdition(step.finishes(), state);
  return absl::OkStatus();
}

absl::Status RetentionWriter::Drop(const datum::retention::Drop& drop, RetentionState* state) {
  const Revision through{drop.revision(), drop.sub()};
  std::vector<Revision> dropped;
  bool forgets_key = false;
  {
    RetainedCursor records(*pending_, {drop.key(), {}, /*single=*/true});
    forgets_key = drop.forgets_key() && records.Valid() && records.revision() == through;
    for (records.Seek(drop.key(), through); records.Valid(); records.Next()) {
      dropped.push_back(records.revision());
    }
    RETURN_IF_ERROR(records.status());
  }
  for (const Revision revision : dropped) {
    ASSIGN_OR_RETURN(const RetainedRecord record,
                     ReadRetained(*pending_, revision, /*with_value=*/false));
    numbers_->retained_bytes -= DeleteRetained(record, pending_);
    if (!forgets_key && revision == dropped.back()) Add(GapAt(record));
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
