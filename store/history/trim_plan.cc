// SPDX-License-Identifier: Apache-2.0

#include "store/history/trim_plan.h"

#include <memory>
#include <string>
#include <utility>

#include "base/status.h"
#include "store/history/change_list.h"
#include "store/retention/records.h"

namespace store {
namespace {

// A later compaction may count one such share of the history too much.
constexpr int64_t kSizesMax = 64;

int64_t BytesOf(const Change& change) {
  return static_cast<int64_t>(WrittenBytes(change, EncodedChangeBytes(change)));
}

int64_t FirstCounted(const View& view) { return view.numbers.compact_revision + 1; }

absl::Status ForEachUntrimmed(const View& view, GoOn go_on,
                              absl::FunctionRef<absl::Status(Revision, const Change&)> visit) {
  const std::unique_ptr<Cursor> changes =
      view.reader->NewCursor(Family::kRevision, RevisionKey({view.numbers.revision + 1, 0}));
  for (changes->Seek(RevisionKey({FirstCounted(view), 0})); changes->Valid(); changes->Next()) {
    RETURN_IF_ERROR(go_on());
    const Revision revision = DecodeRevision(changes->key().data());
    ASSIGN_OR_RETURN(const Change change, DecodeChange(changes->value()));
    if (!IsTrimmed(view.trims(), change.key, revision)) RETURN_IF_ERROR(visit(revision, change));
  }
  return changes->status();
}

// What TrimEraser erases for this change, as far as the quota counts it as history.
absl::StatusOr<int64_t> FreedBy(const View& view, const Change& change) {
  int64_t bytes = change.kind == ChangeKind::kDelete ? BytesOf(change) : 0;
  if (change.creates() || change.previous.main < FirstCounted(view)) return bytes;
  const auto add = [&](const Change& replaced) {
    bytes += BytesOf(replaced);
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(UncompactedChanges(&view).Find(change.previous, add).status());
  return bytes;
}

// Visits what RetentionPass would drop of the key at `records`, and moves to the next key.
absl::StatusOr<int64_t> ForEachYielded(const View& view, RetainedCursor* records, GoOn go_on,
                                       VisitTrimmable visit) {
  using Kind = RetainedCursor::Kind;
  const std::string key = records->key();
  const Revision newest = records->revision();
  const bool is_deleted = records->kind() == Kind::kDelete;
  int64_t puts = 0;
  int64_t owed = 0;
  for (Revision newer = newest; records->IsAt(key); records->Next()) {
    RETURN_IF_ERROR(go_on());
    const Revision replaced_at = std::exchange(newer, records->revision());
    const bool is_put = records->kind() == Kind::kPut;
    const int64_t newer_puts = std::exchange(puts, puts + (is_put ? 1 : 0));
    const auto goes_with_key = [&](int64_t kept) {
      return is_deleted && (is_put ? kept != INT64_MAX : kept == 1);
    };
    const auto is_old = [&](int64_t kept) { return is_put && newer_puts >= kept; };
    const bool is_owed = goes_with_key(YieldedTo(view.trims(), key, newest)) ||
                         is_old(YieldedTo(view.trims(), key, replaced_at));
    if (!is_owed && !goes_with_key(1) && !is_old(1)) continue;
    ASSIGN_OR_RETURN(const StoredRecord record, ReadStored(*view.reader, records->revision()));
    const int64_t bytes = std::ssize(key) + static_cast<int64_t>(record.ByteSizeLong()) +
                          record.change().value_size();
    if (is_owed) {
      owed += bytes;
    } else {
      visit(key, (is_old(1) ? replaced_at : newest).main, bytes);
    }
  }
  return owed;
}

}  // namespace

absl::StatusOr<int64_t> ForEachTrimmable(const View& view, const KeyRange& range,
                                         const datum::config::RetentionRule& yielding, GoOn go_on,
                                         VisitTrimmable visit) {
  RETURN_IF_ERROR(ForEachUntrimmed(view, go_on, [&](Revision revision, const Change& change) {
    if (!range.Contains(change.key)) return absl::OkStatus();
    ASSIGN_OR_RETURN(const int64_t bytes, FreedBy(view, change));
    if (bytes > 0) visit(change.key, revision.main, bytes);
    return absl::OkStatus();
  }));
  int64_t owed = 0;
  RetainedCursor records(*view.reader, range);
  while (records.Valid()) {
    if (Yields(RuleOf(*view.retention, records.key()), yielding)) {
      ASSIGN_OR_RETURN(const int64_t bytes, ForEachYielded(view, &records, go_on, visit));
      owed += bytes;
    } else {
      records.NextKey();
    }
  }
  RETURN_IF_ERROR(records.status());
  return owed;
}

absl::StatusOr<datum::retention::Trim> PlanTrim(const View& view,
                                                std::span<const TrimmedRange> ranges,
                                                const datum::config::RetentionRule& yielding,
                                                GoOn go_on) {
  datum::retention::Trim trim;
  trim.set_compact_revision(view.numbers.compact_revision);
  Trims& trims = *trim.mutable_trims();
  trims.set_edition(view.trims().edition() + 1);
  *trims.mutable_yielding_rule() = yielding;
  *trims.mutable_ranges() = view.trims().ranges();
  for (const TrimmedRange& range : ranges) AddTrim(range, &trims);

  // At first each size has the bytes that stay before its revision.
  trims.add_sizes()->set_revision(FirstCounted(view));
  int64_t staying = 0;
  int64_t last = 0;
  RETURN_IF_ERROR(ForEachUntrimmed(view, go_on, [&](Revision revision, const Change& change) {
    if (IsTrimmed(trims, change.key, revision)) {
      ASSIGN_OR_RETURN(const int64_t freed, FreedBy(view, change));
      trim.set_freed_bytes(trim.freed_bytes() + freed);
      return absl::OkStatus();
    }
    if (revision.main != last &&
        staying - trims.sizes().rbegin()->written() > view.numbers.size_bytes() / kSizesMax) {
      Trims::Size* const size = trims.add_sizes();
      size->set_revision(last + 1);
      size->set_written(staying);
    }
    last = revision.main;
    staying += BytesOf(change);
    return absl::OkStatus();
  }));
  for (Trims::Size& size : *trims.mutable_sizes())
    size.set_written(view.numbers.written_bytes - (staying - size.written()));
  return trim;
}

}  // namespace store
