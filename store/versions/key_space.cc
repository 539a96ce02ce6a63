// SPDX-License-Identifier: Apache-2.0

#include "store/versions/key_space.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"

namespace store {
namespace {

absl::StatusOr<Revision> DecodeTombstone(std::string_view bytes) {
  if (bytes.size() != kRevisionBytes) {
    return absl::DataLossError("a tombstone's record has a wrong length");
  }
  return DecodeRevision(bytes.data());
}

}  // namespace

absl::StatusOr<bool> KeySpace::Get(std::string_view key, int64_t at, OnDatum on_datum) const {
  if (!reads_values_) return Find(key, at, on_datum);
  absl::Status read;
  ASSIGN_OR_RETURN(const bool found, Find(key, at, [&](const Datum& datum) {
                     read = WithValue(*state_, datum, on_datum);
                   }));
  RETURN_IF_ERROR(read);
  return found;
}

absl::StatusOr<bool> KeySpace::Find(std::string_view key, int64_t at, OnDatum on_datum) const {
  absl::Status decoded;
  std::optional<Revision> changed_after;
  ASSIGN_OR_RETURN(bool found, state_->Get(Family::kDatum, key, [&](std::string_view bytes) {
    auto datum = DecodeDatum(bytes);
    decoded = datum.status();
    if (!datum.ok()) return;
    if (at == kNewest || datum->mod_revision.main <= at) {
      on_datum(*datum);
    } else {
      changed_after = datum->mod_revision;
    }
  }));
  RETURN_IF_ERROR(decoded);
  if (at == kNewest) return found;
  if (found) {
    if (!changed_after.has_value()) return true;
    return history_.FindAt(*changed_after, at, on_datum);
  }
  Revision deleted_at;
  ASSIGN_OR_RETURN(found, state_->Get(Family::kDeleted, key, [&](std::string_view bytes) {
    auto tombstone = DecodeTombstone(bytes);
    decoded = tombstone.status();
    if (tombstone.ok()) deleted_at = *tombstone;
  }));
  RETURN_IF_ERROR(decoded);
  if (!found || deleted_at.main <= at) return false;
  return history_.FindAt(deleted_at, at, on_datum);
}

absl::Status KeySpace::Scan(const KeyRange& range, int64_t at, VisitDatum visit) const {
  if (range.single) {
    return Get(range.begin, at, [&](const Datum& datum) { visit(range.begin, datum); }).status();
  }
  if (range.empty()) return absl::OkStatus();
  absl::Status read;
  const auto with_value = [&](std::string_view key, const Datum& datum) {
    if (datum.apart_bytes == 0 || !reads_values_) return visit(key, datum);
    bool go_on = false;
    read = WithValue(*state_, datum, [&](const Datum& whole) { go_on = visit(key, whole); });
    return go_on;
  };
  RETURN_IF_ERROR(at == kNewest ? ScanNewest(range, with_value) : ScanPast(range, at, with_value));
  return read;
}

absl::Status KeySpace::ScanNewest(const KeyRange& range, VisitDatum visit) const {
  const std::unique_ptr<Cursor> live = state_->NewCursor(Family::kDatum, range.end);
  for (live->Seek(range.begin); live->Valid(); live->Next()) {
    CountSteps(kDatumSteps);
    ASSIGN_OR_RETURN(const Datum datum, DecodeDatum(live->value()));
    if (!visit(live->key(), datum)) return absl::OkStatus();
  }
  return live->status();
}

absl::Status KeySpace::ScanPast(const KeyRange& range, int64_t at, VisitDatum visit) const {
  const std::unique_ptr<Cursor> live = state_->NewCursor(Family::kDatum, range.end);
  const std::unique_ptr<Cursor> deleted = state_->NewCursor(Family::kDeleted, range.end);
  live->Seek(range.begin);
  deleted->Seek(range.begin);
  bool go_on = true;
  while (go_on && (live->Valid() || deleted->Valid())) {
    CountSteps(kDatumSteps);
    const int order = !deleted->Valid() ? -1
                      : !live->Valid()  ? 1
                                        : live->key().compare(deleted->key());
    if (order > 0) {
      ASSIGN_OR_RETURN(const Revision tombstone, DecodeTombstone(deleted->value()));
      if (tombstone.main > at) {
        const auto on_datum = [&](const Datum& datum) { go_on = visit(deleted->key(), datum); };
        RETURN_IF_ERROR(history_.FindAt(tombstone, at, on_datum).status());
      }
      deleted->Next();
      continue;
    }
    // The key has a datum, so its tombstone is outdated. A compaction has allowed RocksDB to delete
    // it, but it is still visible.
    if (order == 0) deleted->Next();
    ASSIGN_OR_RETURN(const Datum datum, DecodeDatum(live->value()));
    if (datum.mod_revision.main <= at) {
      go_on = visit(live->key(), datum);
    } else {
      const auto on_datum = [&](const Datum& past) { go_on = visit(live->key(), past); };
      RETURN_IF_ERROR(history_.FindAt(datum.mod_revision, at, on_datum).status());
    }
    live->Next();
  }
  RETURN_IF_ERROR(live->status());
  return deleted->status();
}

absl::Status KeySpace::ScanKeys(const KeyRange& range,
                                absl::FunctionRef<void(std::string_view key)> visit) const {
  if (range.empty()) return absl::OkStatus();
  const std::unique_ptr<Cursor> present = state_->NewCursor(Family::kPresence, range.end);
  for (present->Seek(range.begin); present->Valid(); present->Next()) {
    CountSteps(1);
    visit(present->key());
  }
  return present->status();
}

absl::StatusOr<int64_t> KeySpace::Count(const KeyRange& range, int64_t at) const {
  if (counts_ == nullptr || range.single || range.empty() || range.begin.empty()) {
    return CountByReading(range, at);
  }
  const int64_t revision = at == kNewest ? revision_ : at;
  auto whole = counts_->Count(range, revision);
  if (!whole.has_value()) {
    RETURN_IF_ERROR(RecallCounts(revision));
    whole = counts_->Count(range, revision);
  }
  if (!whole.has_value()) return CountByReading(range, at);
  int64_t count = whole->keys;
  ASSIGN_OR_RETURN(const int64_t before, CountPart({range.begin, whole->begin, false}, at));
  count += before;
  if (!whole->end.empty()) {
    ASSIGN_OR_RETURN(const int64_t after, CountPart({whole->end, range.end, false}, at));
    count += after;
  }
  return count;
}

absl::StatusOr<int64_t> KeySpace::CountPart(const KeyRange& range, int64_t at) const {
  // The newest keys can be counted without their datums.
  const auto growth =
      at == kNewest ? std::optional<int64_t>(0) : counts_->Growth(range, at, revision_);
  if (!growth.has_value()) return CountByReading(range, at);
  ASSIGN_OR_RETURN(const int64_t newest, CountByReading(range, kNewest));
  return newest - *growth;
}

absl::Status KeySpace::RecallCounts(int64_t revision) const {
  const std::optional<int64_t> through = counts_->MissingThrough(revision);
  if (!through.has_value()) return absl::OkStatus();
  std::vector<KeyCounts::Event> events;
  size_t bytes = 0;
  RETURN_IF_ERROR(
      history_.ForEachChange(revision, *through, [&](int64_t changed_at, const Change& change) {
        const bool deletes = change.kind == ChangeKind::kDelete;
        if ((!deletes && !change.creates()) || bytes > KeyCounts::kEventBytesMax) return;
        events.push_back({changed_at, deletes ? -1 : 1, std::string(change.key)});
        bytes += events.back().bytes();
      }));
  counts_->RememberBack(revision, *through, std::move(events));
  return absl::OkStatus();
}

absl::StatusOr<int64_t> KeySpace::CountByReading(const KeyRange& range, int64_t at) const {
  int64_t count = 0;
  if (at == kNewest && !range.single) {
    RETURN_IF_ERROR(ScanKeys(range, [&](std::string_view) { ++count; }));
    return count;
  }
  RETURN_IF_ERROR(WithoutValues().Scan(range, at, [&](std::string_view, const Datum&) {
    ++count;
    return true;
  }));
  return count;
}

}  // namespace store
