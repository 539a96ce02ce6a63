// SPDX-License-Identifier: Apache-2.0
//
// records.h: the family `retained`. It has a copy of each change of the keys with a retention rule.
//
//   "k" | key, with 00 as 00 ff | 00 01 | ~main 8 | ~sub 4 |   -> | kind 1 | time 8 |
//   "r" | ~main 8 | sub 4 |                                    -> StoredRecord, without the value
//   "v" | main 8 | sub 4 |                                     -> the value, unless it is empty
//   "n" | main 8 |                                             -> the note: user and message
//   "c" | main 8 |                                             -> | records that share the note 8 |
//
// Inverted numbers put the newest change first. The records of a key have no holes: if versions
// were dropped, the oldest record is a gap that stands for them.
//
// Threads: those of the reader. Errors: those of the reader; DataLoss.

#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/retention.pb.h"
#include "store/engine/engine.h"
#include "store/format/datum.h"
#include "store/versions/pending_writes.h"

namespace store {

// As clients and the log get it: its texts are UTF-8.
using RetainedRecord = datum::retention::Record;
using datum::retention::StoredRecord;

// A put as clients see it, without a message. It has the value that `datum` has.
void FillPut(std::string_view key, const Datum& datum, datum::config::Change* shown);
// The same for any change. `origin` and `message` are those of its revision.
void FillChange(Revision revision, const Change& change, const Origin& origin,
                std::string_view message, datum::config::Change* shown);

StoredRecord AsStored(RetainedRecord record);

inline Revision RevisionOf(const StoredRecord& record) {
  return {record.change().mod_revision(), record.sub()};
}

// A longer user and message are stored once for their revision.
inline constexpr size_t kOwnNoteBytesMax = 48;
// About what the copy of a change adds to the quota, without a shared note.
size_t RetainedBytes(std::string_view key, size_t value_bytes, size_t note_bytes);

// Both return the size of the records, for the quota.
int64_t PutRetained(StoredRecord record, PendingWrites* pending);
// Requires: `record` is a result of ReadStored.
int64_t DeleteRetained(const StoredRecord& record, PendingWrites* pending);

// The user and message that records of one revision share.
struct SharedNote {
  int64_t revision = 0;
  // 0: the revision has no such note.
  int64_t records = 0;
  std::string user;
  std::string message;
};
absl::StatusOr<SharedNote> ReadNote(const Reader& state, int64_t revision);
// One record more (1) or less (-1) shares the note. Returns the growth of the size.
int64_t ShareNote(int difference, SharedNote* note, PendingWrites* pending);

absl::StatusOr<bool> HasRetained(const Reader& state, Revision revision);
// Both require that the record exists. The first reads neither its value nor its shared note.
absl::StatusOr<StoredRecord> ReadStored(const Reader& state, Revision revision);
absl::StatusOr<RetainedRecord> ReadRetained(const Reader& state, Revision revision,
                                            bool with_value);
absl::Status AddRetainedValue(const Reader& state, StoredRecord* record);
absl::Status AddSharedNote(const Reader& state, StoredRecord* record);

// Visits the records without their values until `visit` returns false: those of revision
// `from.main` from `from.sub` on, and then those of each older revision.
absl::Status ScanRetained(const Reader& state, Revision from,
                          absl::FunctionRef<bool(StoredRecord& record)> visit);

// Iterates over the keys of a range, and over the records of each key, newest first.
class RetainedCursor {
 public:
  enum class Kind : char { kPut, kDelete, kGap };

  // Begins at the first record of the range. `state` must outlive this.
  RetainedCursor(const Reader& state, const KeyRange& range);
  // Has only the records of `key` that are newer than `above`.
  RetainedCursor(const Reader& state, std::string_view key, Revision above);

  // These may move on to a later key.
  void Next();
  void NextKey();
  // Moves to the newest record of `key` that is not after `revision`.
  void Seek(std::string_view key, Revision revision);

  // False at the end and after an error.
  bool Valid() const { return decoded_.ok() && records_->Valid(); }
  bool IsAt(std::string_view key) const { return Valid() && key_ == key; }
  absl::Status status() const { return decoded_.ok() ? records_->status() : decoded_; }

  const std::string& key() const { return key_; }
  Revision revision() const { return revision_; }
  Kind kind() const { return kind_; }
  int64_t time_ms() const { return time_ms_; }

 private:
  void Decode();

  const std::unique_ptr<Cursor> records_;
  absl::Status decoded_;
  std::string key_;
  Revision revision_;
  Kind kind_ = Kind::kGap;
  int64_t time_ms_ = 0;
};

}  // namespace store
