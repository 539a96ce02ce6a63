// SPDX-License-Identifier: Apache-2.0
//
// time_cut.h: decides where the replay to a time begins and ends. The wall clock may have jumped,
// so each TimeCut covers one "stretch": a part of the log between two such jumps ("steps").
//
// Threads: one.

#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "server/archive/layout/times.h"
#include "server/archive/recovery/recovery.h"

namespace server::archive {

// Returns the steps of the wall clock. Release 0.3 notes none, so this reads that release's log
// objects around the target.
// Errors: those of the store that are no fault of one object.
absl::StatusOr<store::ClockSteps> StepsAround(const RecoveryOptions& options,
                                              const std::vector<Manifest>& backups,
                                              const Link& head);

class TimeCut {
 public:
  // With INT64_MAX and a stretch of the whole log, nothing is cut off.
  TimeCut(int64_t time_ms, store::Stretch stretch)
      : time_ms_(time_ms), stretch_(std::move(stretch)) {}

  bool Overlaps(uint32_t timeline) const;
  bool MayBeginWith(const Manifest& backup, ObjectStore* store) const;
  // True if the backup is so near the time that it may have later writes, after a small step back.
  bool IsNear(const Manifest& backup) const;
  // False if the backup seems old enough only because the clock of its member was behind.
  bool Confirm(const Manifest& backup, ObjectStore* store);

  // Returns how many of `entries` are not after the time. An entry without a time counts with the
  // next entry that has one. So the next call must get the uncounted entries again.
  size_t Count(const Link& link, std::span<const raft::EntryRef> entries);
  // No later object has entries up to the time.
  bool is_final() const { return is_final_; }
  // The log has got as far as the time.
  bool is_reached() const { return is_reached_; }
  // Only before_ms and after_ms are set.
  const store::Match& match() const { return match_; }

 private:
  bool Precedes(const Manifest& backup) const;
  // Notes a time within the stretch. True if it is not after the target.
  bool NoteTime(int64_t time_ms);

  int64_t time_ms_;
  store::Stretch stretch_;
  store::Match match_;
  bool is_final_ = false;
  bool is_reached_ = false;
};

}  // namespace server::archive
