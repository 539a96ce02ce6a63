// SPDX-License-Identifier: Apache-2.0
//
// key_space.h: reads datums in key order, the newest ones or those at an older revision.

#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/engine/engine.h"
#include "store/engine/key_walk.h"
#include "store/format/datum.h"
#include "store/format/keys.h"
#include "store/index/key_counts.h"
#include "store/versions/history.h"

namespace store {

// The value of `at` that reads the newest datums.
inline constexpr int64_t kNewest = 0;

// The work of reading a datum, if that of reading a key is 1.
inline constexpr int64_t kDatumSteps = 4;

// Called for each datum. If it returns false, the scan ends.
using VisitDatum = absl::FunctionRef<bool(std::string_view key, const Datum& datum)>;

// Threads: those of the readers.
// Errors:  those of History and of the engine's reads.
class KeySpace {
 public:
  // `state` reads `datum`, `deleted`, `presence` and `value` at one point in time. It must outlive
  // this.
  KeySpace(const Reader* state, History history) : state_(state), history_(history) {}
  // `revision` is that of `state`. `counts` help to count. They may be null, or must outlive this.
  KeySpace(const Reader* state, History history, KeyCounts* counts, int64_t revision)
      : state_(state), history_(history), counts_(counts), revision_(revision) {}

  // The same keys, but values that are stored apart are not read, and seem empty.
  KeySpace WithoutValues(bool without = true) const {
    KeySpace keys = *this;
    keys.reads_values_ = !without;
    return keys;
  }

  // Scans add their work to `*steps`.
  void set_steps(int64_t* steps) { steps_ = steps; }

  // `at` is kNewest, or a revision between the compact revision and the state's own.
  absl::StatusOr<bool> Get(std::string_view key, int64_t at, OnDatum on_datum) const;
  absl::Status Scan(const KeyRange& range, int64_t at, VisitDatum visit) const;
  // Scans the newest keys without reading values. Requires: `range` is not a single key.
  absl::Status ScanKeys(const KeyRange& range,
                        absl::FunctionRef<void(std::string_view key)> visit) const;
  // The same for a visitor that deletes them.
  absl::Status Walk(const KeyRange& range, VisitKey visit) const {
    return WalkKeys(*state_, Family::kPresence, range.begin, range.end, visit);
  }
  // If `at` is kNewest, values are not read.
  absl::StatusOr<int64_t> Count(const KeyRange& range, int64_t at) const;

 private:
  void CountSteps(int64_t steps) const {
    if (steps_ != nullptr) *steps_ += steps;
  }
  // These leave out the values that are stored apart.
  absl::StatusOr<bool> Find(std::string_view key, int64_t at, OnDatum on_datum) const;
  absl::Status ScanNewest(const KeyRange& range, VisitDatum visit) const;
  absl::Status ScanPast(const KeyRange& range, int64_t at, VisitDatum visit) const;
  // Looks up each key that has changed since `at` in the history. If `gives_up` returns true after
  // a lookup, which has found the key or not, this returns the key at which the scan must go on.
  absl::StatusOr<std::optional<std::string>> ScanByLookups(
      const KeyRange& range, int64_t at, absl::FunctionRef<bool(bool found)> gives_up,
      VisitDatum visit) const;
  // Reads all changes since `at` instead. Visits nothing and returns false if too many of the keys
  // have changed.
  absl::StatusOr<bool> ScanByChanges(const KeyRange& range, int64_t at, VisitDatum visit) const;
  // After this many lookups, it is probably faster to read all changes since `at`.
  int64_t LookupsMax(int64_t at) const;
  // Reads the creations and deletions since `revision`, if that helps to count.
  absl::Status RecallCounts(int64_t revision) const;
  // Like Count, for a part of a block.
  absl::StatusOr<int64_t> CountPart(const KeyRange& range, int64_t at) const;
  absl::StatusOr<int64_t> CountByReading(const KeyRange& range, int64_t at) const;

  const Reader* const state_;
  const History history_;
  KeyCounts* const counts_ = nullptr;
  const int64_t revision_ = 0;
  bool reads_values_ = true;
  int64_t* steps_ = nullptr;
};

}  // namespace store
