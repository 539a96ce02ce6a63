// SPDX-License-Identifier: Apache-2.0

#include "store/retention/records.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"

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

std::string EndOf(const KeyRange& range) {
  if (range.single) return BehindKey(range.begin);
  return range.end.empty() ? EndOfPrefix("k") : Escaped(range.end);
}

int64_t BytesOf(const RetainedRecord& without_value) {
  const datum::config::Change& change = without_value.change();
  return static_cast<int64_t>(change.key().size() + without_value.ByteSizeLong()) +
         change.value_size();
}

absl::Status Damaged(Revision revision) {
  return absl::DataLossError(
      absl::StrCat("the retained change of revision ", revision.main, " is missing or damaged"));
}

void FillOrigin(const Origin& origin, datum::config::Change* shown) {
  shown->set_written_at_ms(origin.time_ms);
  shown->set_written_by(origin.user.data(), origin.user.size());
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
  shown->set_message(message.data(), message.size());
  if (change.kind == ChangeKind::kPut) return FillPut(change.key, change.datum, shown);
  shown->set_key(change.key.data(), change.key.size());
  shown->set_mod_revision(revision.main);
  shown->set_deleted(true);
  FillOrigin(origin, shown);
}

int64_t PutRetained(RetainedRecord record, PendingWrites* pending) {
  const auto put = [pending](std::string_view key, std::string_view value) {
    pending->Put(Family::kRetained, pending->Copy(key), pending->Copy(value));
  };
  const Revision revision = RevisionOf(record);
  datum::config::Change& change = *record.mutable_change();
  if (!change.value().empty()) put(OfValue(revision), change.value());
  change.set_value_size(static_cast<int64_t>(change.value().size()));
  change.clear_value();
  put(ByRevision(revision), record.SerializeAsString());
  const Kind kind = change.deleted() ? Kind::kDelete : Kind::kPut;
  std::string summary(1, static_cast<char>(record.is_gap() ? Kind::kGap : kind));
  AppendFixed64(&summary, static_cast<uint64_t>(change.written_at_ms()));
  put(ByKey(change.key(), revision), summary);
  return BytesOf(record);
}

int64_t DeleteRetained(const RetainedRecord& record, PendingWrites* pending) {
  const Revision revision = RevisionOf(record);
  pending->Delete(Family::kRetained, pending->Copy(ByKey(record.change().key(), revision)));
  pending->Delete(Family::kRetained, pending->Copy(ByRevision(revision)));
  if (record.change().value_size() > 0) {
    pending->Delete(Family::kRetained, pending->Copy(OfValue(revision)));
  }
  return BytesOf(record);
}

absl::StatusOr<bool> HasRetained(const Reader& state, Revision revision) {
  return state.Get(Family::kRetained, ByRevision(revision), [](std::string_view) {});
}

absl::StatusOr<RetainedRecord> ReadRetained(const Reader& state, Revision revision,
                                            bool with_value) {
  RetainedRecord record;
  bool is_valid = false;
  const auto parse = [&](std::string_view bytes) {
    is_valid = record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  };
  RETURN_IF_ERROR(state.Get(Family::kRetained, ByRevision(revision), parse).status());
  if (!is_valid) return Damaged(revision);
  if (with_value) RETURN_IF_ERROR(AddRetainedValue(state, &record));
  return record;
}

absl::Status AddRetainedValue(const Reader& state, RetainedRecord* record) {
  datum::config::Change& change = *record->mutable_change();
  if (change.value_size() == 0) return absl::OkStatus();
  const auto take = [&](std::string_view value) { change.set_value(value.data(), value.size()); };
  RETURN_IF_ERROR(state.Get(Family::kRetained, OfValue(RevisionOf(*record)), take).status());
  if (std::ssize(change.value()) != change.value_size()) return Damaged(RevisionOf(*record));
  return absl::OkStatus();
}

absl::Status ScanRetained(const Reader& state, Revision from,
                          absl::FunctionRef<bool(RetainedRecord& record)> visit) {
  const std::unique_ptr<Cursor> records = state.NewCursor(Family::kRetained, EndOfPrefix("r"));
  RetainedRecord record;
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
