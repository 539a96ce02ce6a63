// SPDX-License-Identifier: Apache-2.0
//
// retention_writer.h: applies retention commands, and copies each change of a key with a rule.
//
// Threads: the apply thread only.
// Errors:  those of rules.h, which write nothing; those of the engine's reads.

#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "store/format/applied_record.h"
#include "store/retention/records.h"
#include "store/retention/rules.h"
#include "store/versions/pending_writes.h"

namespace store {

class RetentionWriter {
 public:
  // Both must outlive this. The writes update `numbers->retained_bytes`.
  RetentionWriter(PendingWrites* pending, AppliedRecord* numbers)
      : pending_(pending), numbers_(numbers) {}

  absl::Status Load();
  // Never null. A change makes a new object, so views can share this one.
  const std::shared_ptr<const RetentionState>& state() const { return state_; }
  const Trims& trims() const { return state_->trims(); }

  // From now on, the rules of kFormatOfCountedHistory hold.
  void CountHistory() { counts_history_ = true; }
  // From now on, the rules of kFormatOfClock hold.
  void RecordClock() { records_clock_ = true; }
  const datum::clock::Record& clock() const { return ClockOf(*state_, records_clock_); }
  // The time that the next revision gets, if the newest one has `last_ms`.
  int64_t NextTime(int64_t last_ms, int64_t time_ms) const;
  // Records a step if the next revision's time has gone back.
  void OnRevision(int64_t last_ms, int64_t time_ms);
  // True if the key's rule keeps one more old version after `change` has replaced `replaced`. That
  // version then counts towards limits, until the leader's pass counts exactly.
  bool KeepsOneMore(std::string_view key, const Datum& replaced, ChangeKind change) const;

  // Does nothing if the key has no rule. Requires: a put has its value.
  void OnChange(Revision revision, const Change& change, const Origin& origin,
                std::string_view message);
  // `time_ms` is that of the command. Errors: also kStepOutdated.
  absl::Status Apply(const datum::retention::Command& command, int64_t time_ms);

  // For the import of a backup. Of the records that share a note, the first must have it.
  absl::Status Add(StoredRecord record);
  void Store(RetentionState state);

 private:
  // The key has no records from `through` back, except for its gap.
  struct Dropped {
    std::string key;
    Revision through;
    Revision gap;
  };

  bool IsShared(std::string_view user, std::string_view message) const {
    return counts_history_ && user.size() + message.size() > kOwnNoteBytesMax;
  }
  int64_t NewestTime(int64_t last_ms) const;
  absl::Status ApplyTick(const datum::clock::Tick& tick, int64_t time_ms,
                         datum::clock::Record* clock) const;
  absl::Status ApplyTrim(const datum::retention::Trim& trim, RetentionState* state);
  absl::Status LoadNote(int64_t revision);
  // Requires: if the record shares a note, note_ holds that note.
  void Put(StoredRecord record);
  absl::Status Copy(const RetainedRecord& record);
  absl::Status ApplyStep(const datum::retention::Step& step, RetentionState* state);
  absl::Status Drop(const datum::retention::Drop& drop, RetentionState* state);

  PendingWrites* const pending_;
  AppliedRecord* const numbers_;
  std::shared_ptr<const RetentionState> state_ = std::make_shared<RetentionState>();
  bool counts_history_ = false;
  bool records_clock_ = false;
  // Caches the shared note of the revision that was used last.
  SharedNote note_;
  // Where the last drop ended. Without it, each part of a long drop would scan the deleted records
  // of all earlier parts.
  Dropped last_drop_;
};

}  // namespace store
