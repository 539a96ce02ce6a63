// SPDX-License-Identifier: Apache-2.0

#include "store/retention/records.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/utf8.h"
#include "store/format/read_record.h"
#include "store/format/review_note.h"

namespace store {
namespace {

using Kind = RetainedCursor::Kind;

constexpr std::string_view kEndOfKey("\0\1", 2);
constexpr size_t kSummaryBytes = 9;

// Sorts like the key, and before all its records.
std::string Escaped(std::string_view key) {
  std::string escaped = "k";
  for (const char byte : key) {
    escaped += byte;
    if (byte == '\0') escaped += '\xff';
  }
  return escaped;
}

std::string BehindKey(std::string_view key) { return EndOfPrefix(Escaped(key).append(kEndOfKey)); }

std::string ByKey(std::string_view key, Revision revision) {
  return Escaped(key).append(kEndOfKey) + RevisionKey({~revision.main, ~revision.sub});
}

std::string ByRevision(Revision revision) {
  return "r" + RevisionKey({~revision.main, revision.sub});
}

std::string OfValue(Revision revision) { return "v" + RevisionKey(revision); }

std::string OfRevision(std::string kind, int64_t revision) {
  AppendFixed64(&kind, static_cast<uint64_t>(revision));
  return kind;
}

void Put(std::string_view key, std::string_view value, PendingWrites* pending) {
  pending->Put(Family::kRetained, pending->Copy(key), pending->Copy(value));
}

void Delete(std::string_view key, PendingWrites* pending) {
  pending->Delete(Family::kRetained, pending->Copy(key));
}

void CopyMessage(const StoredRecord::Change& from, datum::config::Change* to) {
  ShowMessage(from.message(), to);
}

void CopyMessage(const datum::config::Change& from, StoredRecord::Change* to) {
  to->set_message(StoredMessageOf(from));
}

// Between a RetainedRecord and a StoredRecord.
template <typename To, typename From>
To Convert(From record) {
  To converted;
  converted.set_sub(record.sub());
  converted.set_is_gap(record.is_gap());
  auto& from = *record.mutable_change();
  auto& to = *converted.mutable_change();
  to.mutable_key()->swap(*from.mutable_key());
  to.set_create_revision(from.create_revision());
  to.set_mod_revision(from.mod_revision());
  to.set_version(from.version());
  to.mutable_value()->swap(*from.mutable_value());
  to.set_lease(from.lease());
  to.set_written_at_ms(from.written_at_ms());
  to.set_written_by(base::AsUtf8(from.written_by()));
  CopyMessage(from, &to);
  to.set_deleted(from.deleted());
  to.set_value_size(from.value_size());
  return converted;
}

std::string EndOf(const KeyRange& range) {
  if (range.single) return BehindKey(range.begin);
  return range.end.empty() ? EndOfPrefix("k") : Escaped(range.end);
}

int64_t BytesOf(const StoredRecord& without_value) {
  const StoredRecord::Change& change = without_value.change();
  return static_cast<int64_t>(change.key().size() + without_value.ByteSizeLong()) +
         change.value_size();
}

absl::Status Damaged(Revision revision) {
  return absl::DataLossError(
      absl::StrCat("the retained change of revision ", revision.main, " is missing or damaged"));
}

void FillOrigin(const Origin& origin, datum::config::Change* shown) {
  shown->set_written_at_ms(origin.time_ms);
  shown->set_written_by(base::AsUtf8(origin.user));
}

}  // namespace

void FillPut(std::string_view key, const Datum& datum, datum::config::Change* shown) {
  shown->set_key(key.data(), key.size());
  shown->set_create_revision(datum.create_revision);
  shown->set_mod_revision(datum.mod_revision.main);
  shown->set_version(datum.timestamp);
  shown->set_value(datum.value.data(), datum.value.size());
  shown->set_value_size(static_cast<int64_t>(datum.value_bytes()));
  shown->set_lease(datum.lease);
  FillOrigin(datum.origin, shown);
}

void FillChange(Revision revision, const Change& change, const Origin& origin,
                std::string_view message, datum::config::Change* shown) {
  ShowMessage(message, shown);
  if (change.kind == ChangeKind::kPut) return FillPut(change.key, change.datum, shown);
  shown->set_key(change.key.data(), change.key.size());
  shown->set_mod_revision(revision.main);
  shown->set_deleted(true);
  FillOrigin(origin, shown);
}

StoredRecord AsStored(RetainedRecord record) { return Convert<StoredRecord>(std::move(record)); }

size_t RetainedBytes(std::string_view key, size_t value_bytes, size_t note_bytes) {
  constexpr size_t kNumbersBytes = 40;
  return 2 * key.size() + value_bytes + kNumbersBytes + note_bytes;
}

int64_t PutRetained(StoredRecord record, PendingWrites* pending) {
  const Revision revision = RevisionOf(record);
  StoredRecord::Change& change = *record.mutable_change();
  if (!change.value().empty()) Put(OfValue(revision), change.value(), pending);
  change.set_value_size(static_cast<int64_t>(change.value().size()));
  change.clear_value();
  Put(ByRevision(revision), record.SerializeAsString(), pending);
  const Kind kind = change.deleted() ? Kind::kDelete : Kind::kPut;
  std::string summary(1, static_cast<char>(record.is_gap() ? Kind::kGap : kind));
  AppendFixed64(&summary, static_cast<uint64_t>(change.written_at_ms()));
  Put(ByKey(change.key(), revision), summary, pending);
  return BytesOf(record);
}

int64_t DeleteRetained(const StoredRecord& record, PendingWrites* pending) {
  const Revision revision = RevisionOf(record);
  Delete(ByKey(record.change().key(), revision), pending);
  Delete(ByRevision(revision), pending);
  if (record.change().value_size() > 0) Delete(OfValue(revision), pending);
  return BytesOf(record);
}

absl::StatusOr<SharedNote> ReadNote(const Reader& state, int64_t revision) {
  int64_t records = 0;
  const auto count = [&](std::string_view bytes) {
    if (bytes.size() == sizeof records) records = static_cast<int64_t>(DecodeFixed64(bytes.data()));
  };
  ASSIGN_OR_RETURN(const bool exists,
                   state.Get(Family::kRetained, OfRevision("c", revision), count));
  if (!exists) return SharedNote{revision};
  if (records <= 0) return Damaged({revision});
  ASSIGN_OR_RETURN(
      const auto texts,
      ReadMessage<StoredRecord::Change>(state, OfRevision("n", revision), true, Family::kRetained));
  return SharedNote{revision, records, texts.written_by(), texts.message()};
}

int64_t ShareNote(int difference, SharedNote* note, PendingWrites* pending) {
  const int64_t bytes = std::ssize(note->user) + std::ssize(note->message);
  const bool is_new = note->records == 0;
  note->records += difference;
  if (note->records == 0) {
    for (const char* kind : {"c", "n"}) Delete(OfRevision(kind, note->revision), pending);
    return -bytes;
  }
  std::string count;
  AppendFixed64(&count, static_cast<uint64_t>(note->records));
  Put(OfRevision("c", note->revision), count, pending);
  if (!is_new) return 0;
  StoredRecord::Change texts;
  texts.set_written_by(note->user);
  texts.set_message(note->message);
  Put(OfRevision("n", note->revision), texts.SerializeAsString(), pending);
  return bytes;
}

absl::StatusOr<bool> HasRetained(const Reader& state, Revision revision) {
  return state.Get(Family::kRetained, ByRevision(revision), [](std::string_view) {});
}

absl::StatusOr<StoredRecord> ReadStored(const Reader& state, Revision revision) {
  return ReadMessage<StoredRecord>(state, ByRevision(revision), true, Family::kRetained);
}

absl::StatusOr<RetainedRecord> ReadRetained(const Reader& state, Revision revision,
                                            bool with_value) {
  ASSIGN_OR_RETURN(StoredRecord record, ReadStored(state, revision));
  if (with_value) RETURN_IF_ERROR(AddRetainedValue(state, &record));
  RETURN_IF_ERROR(AddSharedNote(state, &record));
  return Convert<RetainedRecord>(std::move(record));
}

absl::Status AddSharedNote(const Reader& state, StoredRecord* record) {
  if (!record->shares_note()) return absl::OkStatus();
  ASSIGN_OR_RETURN(SharedNote note, ReadNote(state, record->change().mod_revision()));
  if (note.records == 0) return Damaged(RevisionOf(*record));
  record->mutable_change()->set_written_by(std::move(note.user));
  record->mutable_change()->set_message(std::move(note.message));
  return absl::OkStatus();
}

absl::Status AddRetainedValue(const Reader& state, StoredRecord* record) {
  StoredRecord::Change& change = *record->mutable_change();
  if (change.value_size() == 0) return absl::OkStatus();
  const auto take = [&](std::string_view value) { change.set_value(value.data(), value.size()); };
  RETURN_IF_ERROR(state.Get(Family::kRetained, OfValue(RevisionOf(*record)), take).status());
  if (std::ssize(change.value()) != change.value_size()) return Damaged(RevisionOf(*record));
  return absl::OkStatus();
}

absl::Status ScanRetained(const Reader& state, Revision from,
                          absl::FunctionRef<bool(StoredRecord& record)> visit) {
  const std::unique_ptr<Cursor> records = state.NewCursor(Family::kRetained, EndOfPrefix("r"));
  StoredRecord record;
  for (records->Seek(ByRevision(from)); records->Valid(); records->Next()) {
    const std::string_view bytes = records->value();
    if (!record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      return absl::DataLossError("a retained change cannot be read");
    }
    if (!visit(record)) break;
  }
  return records->status();
}

RetainedCursor::RetainedCursor(const Reader& state, const KeyRange& range)
    : records_(state.NewCursor(Family::kRetained, EndOf(range))) {
  records_->Seek(Escaped(range.begin));
  Decode();
}

RetainedCursor::RetainedCursor(const Reader& state, std::string_view key, Revision above)
    : records_(state.NewCursor(Family::kRetained, ByKey(key, above))) {
  records_->Seek(Escaped(key));
  Decode();
}

void RetainedCursor::Next() {
  records_->Next();
  Decode();
}

void RetainedCursor::NextKey() {
  // Most keys have few records, and a step costs much less than a seek.
  constexpr int kStepsMax = 8;
  const std::string key = key_;
  for (int steps = 0; steps < kStepsMax && IsAt(key); ++steps) Next();
  if (!IsAt(key)) return;
  records_->Seek(BehindKey(key));
  Decode();
}

void RetainedCursor::Seek(std::string_view key, Revision revision) {
  records_->Seek(ByKey(key, revision));
  Decode();
}

void RetainedCursor::Decode() {
  if (!records_->Valid()) return;
  const std::string_view bytes = records_->key();
  const std::string_view summary = records_->value();
  const size_t tail_bytes = kEndOfKey.size() + kRevisionBytes;
  if (bytes.size() <= tail_bytes || summary.size() != kSummaryBytes) {
    decoded_ = absl::DataLossError("a retained change has a wrong length");
    return;
  }
  key_.clear();
  for (size_t at = 1; at < bytes.size() - tail_bytes; at += bytes[at] == '\0' ? 2 : 1) {
    key_ += bytes[at];
  }
  const Revision inverted = DecodeRevision(bytes.data() + bytes.size() - kRevisionBytes);
  revision_ = {~inverted.main, ~inverted.sub};
  kind_ = static_cast<Kind>(summary.front());
  time_ms_ = static_cast<int64_t>(DecodeFixed64(summary.data() + 1));
}

}  // namespace store
