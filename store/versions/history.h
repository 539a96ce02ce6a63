// SPDX-License-Identifier: Apache-2.0
//
// history.h: reads older versions of a key, by following the links from each change to the previous
// one.
//
// Records of changes are written once and never under the same key again. So they are read from the
// newest state and not from a view. A view could be older than a compaction's copy in `kept`, while
// the original is already deleted.

#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/engine/engine.h"
#include "store/format/datum.h"
#include "store/versions/values.h"

namespace store {

// Reads `revision` and `kept` from the newest state, and all other families from a view.
// Apply keeps the view of its last batch for any length of time, so it must read through this.
// Threads: those of the view.
class NewestHistoryReader final : public Reader {
 public:
  // Both must outlive this.
  NewestHistoryReader(const Reader* view, const Reader* newest) : view_(view), newest_(newest) {}

  absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override {
    return SourceOf(family).Get(family, key, on_value);
  }
  std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override {
    return SourceOf(family).NewCursor(family, upper_bound);
  }

 private:
  const Reader& SourceOf(Family family) const;

  const Reader* const view_;
  const Reader* const newest_;
};

// The datums that it finds lack their values if these are stored apart (values.h).
// Threads: any. Requires: a pin keeps the revisions that are read (compaction.h).
class History {
 public:
  // `records` reads `revision` and `kept`. Changes below `*dropped_to` may be deleted.
  // This revision is raised before any are deleted.
  History(const Reader* records, const std::atomic<int64_t>* dropped_to)
      : records_(records), dropped_to_(dropped_to) {}

  // Calls `on_datum` with the datum at revision `at` of the key that was changed at `newest`.
  // Returns false if the key did not exist then.
  // Requires: newest.main > at; `newest` is a change of the key and not below the compact revision.
  // Errors: DataLoss if a record is missing or contradicts another.
  absl::StatusOr<bool> FindAt(Revision newest, int64_t at, OnDatum on_datum) const;

  // Calls `on_datum` with the datum that `change`, made at `revision`, replaced. Returns false if
  // there was none. Requirements and errors are those of FindAt, with `at` = revision.main - 1.
  absl::StatusOr<bool> FindReplaced(const Change& change, Revision revision,
                                    OnDatum on_datum) const;

  // Reads the version `wanted`, which `successor` replaced.
  absl::StatusOr<bool> ReadVersion(Revision wanted, Revision successor, OnDatum on_datum) const;

  // Calls `visit` for each change after `revision` and up to `through`, in order, until it returns
  // false. Requires: `revision` is not below the compact revision. Errors: as above.
  absl::Status ForEachChange(int64_t revision, int64_t through,
                             absl::FunctionRef<bool(Revision, const Change&)> visit) const;

 private:
  const Reader* const records_;
  const std::atomic<int64_t>* const dropped_to_;
};

}  // namespace store
