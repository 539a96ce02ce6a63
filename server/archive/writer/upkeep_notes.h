// SPDX-License-Identifier: Apache-2.0
//
// upkeep_notes.h: what each log object says about the upkeep of the archive: the elapsed time, the
// window and the last verification.
//
// Threads: Report from any; the rest from one at a time.

#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "base/time.h"
#include "server/archive/layout/sealed.h"

namespace server::archive {

class UpkeepNotes {
 public:
  // `window` is --archive-window, or 0. The pointers must outlive this object.
  UpkeepNotes(base::Duration window, ObjectStore* store, const base::Clock* clock);

  // Must be called after each poll. Errors: those of the store.
  absl::Status See(const Link& head);
  // Writes the notes into `link`, which follows the head of the last See.
  void Fill(Link* link);

  void Report(datum::archive::Verification verification);
  // True if an object is due, because the archive lacks a report.
  bool has_pending_report() const;

 private:
  const int64_t flag_ms_;
  ObjectStore* const store_;
  const base::Clock* const clock_;
  // For an archive that has no window.
  int64_t first_window_ms_ = 0;
  // The clock's time minus the archive's elapsed time.
  base::TimePoint origin_;
  uint64_t seen_ = 0;
  // The number and the elapsed time of the last link that this member has filled.
  std::pair<uint64_t, int64_t> filled_;
  mutable std::mutex mutex_;
  std::optional<datum::archive::Verification> report_;
};

}  // namespace server::archive
