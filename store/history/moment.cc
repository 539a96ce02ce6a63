// SPDX-License-Identifier: Apache-2.0

#include "store/history/moment.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "absl/strings/str_cat.h"
#include "base/calendar.h"
#include "base/log_values.h"
#include "base/status.h"
#include "store/clock/steps.h"
#include "store/format/errors.h"
#include "store/retention/records.h"

namespace store {
namespace {

// The changes from etcd and from backups of 0.2 have no time, nor have deletes before format 4.
constexpr int kRevisionsWithoutTimeMax = 64;

struct Timed {
  int64_t revision = 0;
  // 0: not known.
  int64_t time_ms = 0;
};

// The first revision from `from` to `to` that has a time. It may give up at one without a time.
absl::StatusOr<std::optional<Timed>> FirstTimed(int64_t from, int64_t to, Cursor* changes) {
  for (int tries = 1;; ++tries) {
    changes->Seek(RevisionKey({from, 0}));
    RETURN_IF_ERROR(changes->status());
    if (!changes->Valid()) return std::nullopt;
    ASSIGN_OR_RETURN(const Change change, DecodeChange(changes->value()));
    const Timed found{DecodeRevision(changes->key().data()).main, change.origin().time_ms};
    if (found.revision > to) return std::nullopt;
    if (found.time_ms != 0 || tries == kRevisionsWithoutTimeMax) return found;
    from = found.revision + 1;
  }
}

struct Found {
  void Take(const Timed& older) {
    match.revision = match.position = older.revision;
    match.before_ms = older.time_ms;
  }

  // The newest revision that is known to be that old. 0 if there is none.
  Match match;
  // A later revision without a time, which may be that old too. 0 if there is none.
  int64_t untimed = 0;
};

absl::StatusOr<Found> SearchUncompacted(const View& view, const KeyRange& range,
                                        const Stretch& stretch, int64_t time_ms) {
  const int64_t oldest = std::max(view.CompactRevisionOf(range), kEmptyStoreRevision);
  const int64_t first = stretch.begin.position();
  const int64_t last = std::min(view.numbers.revision, stretch.end.position());
  const std::unique_ptr<Cursor> changes =
      view.reader->NewCursor(Family::kRevision, RevisionKey({last + 1, 0}));
  Found best;
  if (first >= oldest || oldest == kEmptyStoreRevision)
    best.Take({std::max(first, oldest), INT64_MIN});
  for (int64_t low = std::max(oldest, first + 1), high = last; low <= high;) {
    const int64_t middle = low + (high - low) / 2;
    ASSIGN_OR_RETURN(const std::optional<Timed> found, FirstTimed(middle, high, changes.get()));
    if (!found.has_value() || found->time_ms > time_ms) {
      if (found.has_value()) best.match.after_ms = found->time_ms;
      high = middle - 1;
      continue;
    }
    if (found->time_ms != 0) best.Take(*found);
    low = found->revision + 1;
  }
  changes->Seek(RevisionKey({std::max(best.match.revision, oldest) + 1, 0}));
  RETURN_IF_ERROR(changes->status());
  if (changes->Valid()) {
    ASSIGN_OR_RETURN(const Change next, DecodeChange(changes->value()));
    const Revision at = DecodeRevision(changes->key().data());
    if (next.origin().time_ms == 0 && !IsTrimmed(view.trims(), next.key, at))
      best.untimed = at.main;
  }
  return best;
}

absl::StatusOr<Found> SearchRetained(const View& view, const Stretch& stretch, int64_t time_ms) {
  int64_t high = std::min(view.numbers.revision, stretch.end.position());
  Found best;
  best.Take({stretch.begin.position(), INT64_MIN});
  for (int64_t low = stretch.begin.position() + 1; low <= high;) {
    const int64_t middle = low + (high - low) / 2;
    Timed found;
    RETURN_IF_ERROR(ScanRetained(*view.reader, {middle, 0}, [&](const StoredRecord& record) {
      found = {record.change().mod_revision(), record.change().written_at_ms()};
      return false;
    }));
    if (found.revision >= low && found.time_ms > time_ms) {
      best.match.after_ms = found.time_ms;
      high = found.revision - 1;
      continue;
    }
    if (found.revision >= low && found.time_ms != 0) best.Take(found);
    if (found.revision >= low && found.time_ms == 0) best.untimed = found.revision;
    low = middle + 1;
  }
  for (const RuleState& rule : view.retention->rules()) {
    for (const Mark* mark : {&rule.set_at(), &rule.complete_from()}) {
      const bool is_known = mark->time_ms() != 0 || mark->revision() == kEmptyStoreRevision;
      // A rule may have been set by a wrong clock, at a revision with a right time.
      if (!is_known || mark->time_ms() > time_ms || mark->revision() <= best.match.revision ||
          mark->revision() > high)
        continue;
      best.Take({mark->revision(), std::max(mark->time_ms(), best.match.before_ms)});
    }
  }
  if (best.untimed <= best.match.revision) best.untimed = 0;
  return best;
}

absl::StatusOr<Match> SearchStretch(const View& view, const KeyRange& range, const Stretch& stretch,
                                    int64_t time_ms) {
  if (const int64_t only = stretch.begin.position(); only == stretch.end.position())
    return Match{only, only};
  ASSIGN_OR_RETURN(Found found, SearchUncompacted(view, range, stretch, time_ms));
  if (found.match.revision == 0 && CompleteFrom(*view.retention, range).has_value()) {
    ASSIGN_OR_RETURN(found, SearchRetained(view, stretch, time_ms));
  }
  if (found.untimed != 0) {
    return absl::OutOfRangeError(absl::StrCat(
        "datum: revision ", found.untimed,
        " has no time, because it was restored or is from an older release; give a revision"));
  }
  if (found.match.revision == 0) return NotRetained(view, range);
  return found.match;
}

}  // namespace

absl::Status NotRetained(const View& view, const KeyRange& range) {
  if (const TrimmedRange* const trim = TrimOf(view.trims(), range);
      trim != nullptr && trim->revision() > view.numbers.compact_revision) {
    return absl::OutOfRangeError(absl::StrCat(
        "datum: the history of ", base::Quoted(trim->key()), " before revision ", trim->revision(),
        " is compacted, because it would have filled the quota. Name a prefix without these keys"));
  }
  const bool is_prefix = range.single || range.end == EndOfPrefix(range.begin);
  const auto& rules = view.retention->rules();
  const bool is_covered = std::ranges::any_of(
      rules, [&](const RuleState& one) { return range.begin.starts_with(one.rule().prefix()); });
  const auto narrower = std::ranges::find_if(rules, [&](const RuleState& one) {
    return one.rule().prefix() != range.begin && one.rule().prefix().starts_with(range.begin);
  });
  return absl::OutOfRangeError(absl::StrCat(
      "datum: the history before revision ", view.numbers.compact_revision,
      " is compacted, and no retention rule has kept ",
      is_prefix ? base::Quoted(std::string(range.begin)) : "all these keys", " back to that moment",
      range.single || !is_prefix || is_covered || narrower == rules.end()
          ? ""
          : ". The rule for " + base::Quoted(narrower->rule().prefix()) + " covers only a part"));
}

absl::StatusOr<int64_t> RevisionOfMoment(const View& view, const KeyRange& range,
                                         const datum::config::Moment& moment) {
  if (!moment.has_time_ms()) {
    if (moment.revision() > view.numbers.revision) return ErrorStatus(Error::kFutureRevision);
    return moment.revision() > 0 ? moment.revision() : view.numbers.revision;
  }
  const auto search = [&](const Stretch& stretch) {
    return SearchStretch(view, range, stretch, moment.time_ms());
  };
  ASSIGN_OR_RETURN(const Match match, MomentOfTime(view.clock().steps(), moment.time_ms(),
                                                   base::CalendarMs(), search));
  return match.revision;
}

}  // namespace store
