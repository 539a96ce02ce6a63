// SPDX-License-Identifier: Apache-2.0

#include "store/history/change_list.h"

#include <algorithm>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace store {
namespace {

Revision RevisionAt(const Cursor& changes) { return DecodeRevision(changes.key().data()); }

// The newest revision below `missing` that has changes, or else `floor`. A restore can leave a gap
// of billions of revisions.
absl::StatusOr<int64_t> RevisionBelow(int64_t missing, int64_t floor, Cursor* changes) {
  int64_t low = floor;
  for (int64_t high = missing - 1; low < high;) {
    const int64_t middle = high - (high - low) / 2;
    changes->Seek(RevisionKey({middle, 0}));
    RETURN_IF_ERROR(changes->status());
    if (changes->Valid() && RevisionAt(*changes).main <= high) {
      low = RevisionAt(*changes).main;
    } else {
      high = middle - 1;
    }
  }
  return low;
}

}  // namespace

UncompactedChanges::UncompactedChanges(const View* view, int64_t floor)
    : view_(*view),
      floor_(std::max({floor, view->numbers.compact_revision, kEmptyStoreRevision})) {}

int64_t UncompactedChanges::FloorOf(std::string_view key) const {
  return std::max(floor_, TrimmedTo(view_.trims(), OnlyKey(key)));
}

absl::Status UncompactedChanges::Scan(Revision after, VisitChange visit) const {
  const std::unique_ptr<Cursor> changes =
      view_.reader->NewCursor(Family::kRevision, RevisionKey({after.main + 1, 0}));
  for (Revision next{after.main, after.sub + 1}; next.main > floor();) {
    bool exists = next.sub > 0;
    changes->Seek(RevisionKey(next));
    for (; changes->Valid() && RevisionAt(*changes).main == next.main; changes->Next()) {
      exists = true;
      ASSIGN_OR_RETURN(const Change change, DecodeChange(changes->value()));
      // A trimmed change is visited without its key, so that it counts as work.
      const std::string_view key = next.main > FloorOf(change.key) ? change.key : "";
      if (!visit(key, RevisionAt(*changes))) return absl::OkStatus();
    }
    RETURN_IF_ERROR(changes->status());
    next = {next.main - 1, 0};
    if (exists) continue;
    ASSIGN_OR_RETURN(next.main, RevisionBelow(next.main + 1, floor(), changes.get()));
  }
  return absl::OkStatus();
}

absl::Status UncompactedChanges::ScanKeys(const KeyRange& range, VisitChange visit) const {
  const std::string end = range.single ? std::string(range.begin) + '\0' : std::string(range.end);
  bool goes_on = true;
  RETURN_IF_ERROR(view_.keys().WithoutValues().Scan(
      range, kNewest, [&](std::string_view key, const Datum& datum) {
        return goes_on = visit(key, datum.mod_revision);
      }));
  const std::unique_ptr<Cursor> deleted = view_.reader->NewCursor(Family::kDeleted, end);
  for (deleted->Seek(range.begin); goes_on && deleted->Valid(); deleted->Next()) {
    if (deleted->value().size() != kRevisionBytes) {
      return absl::DataLossError("a tombstone's record has a wrong length");
    }
    goes_on = visit(deleted->key(), DecodeRevision(deleted->value().data()));
  }
  return deleted->status();
}

absl::Status UncompactedChanges::ScanKey(std::string_view key, Revision newest, int64_t wanted,
                                         VisitChange visit) const {
  const int64_t floor = FloorOf(key);
  for (Revision at = newest; at.main > floor && visit(key, at);) {
    RETURN_IF_ERROR(Get(at, [&](const Change& change) {
      if (change.previous >= at) return absl::DataLossError("a change follows a later one");
      const Revision link = LinkAfter(change.datum, wanted);
      at = link.main != 0 ? std::min(link, change.previous) : change.previous;
      return absl::OkStatus();
    }));
  }
  return absl::OkStatus();
}

absl::StatusOr<RetainedRecord> UncompactedChanges::Read(Revision revision, bool with_value) const {
  RetainedRecord record;
  record.set_sub(revision.sub);
  datum::config::Change* const shown = record.mutable_change();
  RETURN_IF_ERROR(Get(revision, [&](Change change) {
    const auto fill = [&](const Change& first) {
      if (!with_value) {
        change.datum.apart_bytes = static_cast<uint32_t>(change.datum.value_bytes());
        change.datum.value = {};
        FillChange(revision, change, first.origin(), first.message, shown);
        return absl::OkStatus();
      }
      return WithValue(*view_.reader, Datum(change.datum), [&](const Datum& whole) {
        change.datum = whole;
        FillChange(revision, change, first.origin(), first.message, shown);
      });
    };
    return revision.sub == 0 ? fill(change) : Get({revision.main, 0}, fill);
  }));
  if (shown->written_at_ms() != 0) return record;
  // A backup of 0.2 has times, users and messages only in its retained history.
  ASSIGN_OR_RETURN(const bool is_retained, HasRetained(*view_.reader, revision));
  return is_retained ? ReadRetained(*view_.reader, revision, with_value) : record;
}

absl::StatusOr<bool> UncompactedChanges::Find(
    Revision revision, absl::FunctionRef<absl::Status(const Change&)> read) const {
  absl::Status status;
  const auto decode = [&](std::string_view bytes) {
    const absl::StatusOr<Change> change = DecodeChange(bytes);
    status = change.ok() ? read(*change) : change.status();
  };
  ASSIGN_OR_RETURN(const bool found,
                   view_.reader->Get(Family::kRevision, RevisionKey(revision), decode));
  RETURN_IF_ERROR(status);
  return found;
}

absl::Status UncompactedChanges::Get(Revision revision,
                                     absl::FunctionRef<absl::Status(const Change&)> read) const {
  ASSIGN_OR_RETURN(const bool found, Find(revision, read));
  if (found) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat("the change at revision ", revision.main, " is missing from the state"));
}

absl::Status RetainedChanges::Scan(Revision after, VisitChange visit) const {
  return ScanRetained(state_, {after.main, after.sub + 1}, [&](const StoredRecord& record) {
    // A gap is no change. It is visited without its key, so that it counts as work.
    return visit(record.is_gap() ? std::string_view() : record.change().key(), RevisionOf(record));
  });
}

absl::Status RetainedChanges::ScanKeys(const KeyRange& range, VisitChange visit) const {
  RetainedCursor records(state_, range);
  while (records.Valid() && visit(records.key(), records.revision())) records.NextKey();
  return records.status();
}

absl::Status RetainedChanges::ScanKey(std::string_view key, Revision /*newest*/, int64_t wanted,
                                      VisitChange visit) const {
  RetainedCursor records(state_, {key, {}, /*single=*/true});
  records.Seek(key, {wanted, INT32_MAX});
  while (records.Valid() && records.kind() != RetainedCursor::Kind::kGap &&
         visit(key, records.revision())) {
    records.Next();
  }
  return records.status();
}

}  // namespace store
