// SPDX-License-Identifier: Apache-2.0

#include "server/archive/writer/upkeep_notes.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/status.h"
#include "server/archive/layout/catalog.h"
#include "server/archive/layout/timeline.h"

namespace server::archive {

using std::chrono::milliseconds;

UpkeepNotes::UpkeepNotes(base::Duration window, ObjectStore* store, const base::Clock* clock)
    : flag_ms_(window / milliseconds(1)), store_(store), clock_(clock), origin_(clock->Now()) {}

absl::Status UpkeepNotes::See(const Link& head) {
  // Continue from the elapsed time of another writer, even if it has counted less. Catching up
  // would make its objects seem older, so that they would expire early.
  if (std::exchange(seen_, head.number()) != head.number() &&
      filled_ != std::pair(seen_, head.elapsed_ms()))
    origin_ = clock_->Now() - milliseconds(head.elapsed_ms());
  {
    const std::lock_guard lock(mutex_);
    if (report_ && report_->SerializeAsString() == head.verification().SerializeAsString())
      report_.reset();
  }
  if (head.window_ms() != 0 || flag_ms_ != 0 || first_window_ms_ != 0) return absl::OkStatus();
  // Release 0.3 notes no window, so estimate it. The second backup must be within that window, or
  // that release would have deleted the oldest one.
  constexpr int64_t kDefaultMs = std::chrono::hours(168) / milliseconds(1);
  constexpr int64_t kLongestMs = std::chrono::years(100) / milliseconds(1);
  Catalog catalog(store_);
  if (head.number() != 0) RETURN_IF_ERROR(catalog.Refresh());
  const auto& backups = catalog.backups();
  first_window_ms_ =
      std::clamp(backups.size() < 2 ? 0 : head.end().time_ms() - backups[1].point().time_ms(),
                 kDefaultMs, kLongestMs);
  return absl::OkStatus();
}

void UpkeepNotes::Fill(Link* link) {
  // Another object may have come since the poll.
  if (link->number() == seen_ + 1) {
    link->set_elapsed_ms((clock_->Now() - origin_) / milliseconds(1));
    filled_ = {link->number(), link->elapsed_ms()};
  }
  // The flag of a trial restore must not shorten the window of the owner.
  if (flag_ms_ != 0 && !IsProvisional(*link)) link->set_window_ms(flag_ms_);
  if (link->window_ms() == 0) link->set_window_ms(first_window_ms_);
  const std::lock_guard lock(mutex_);
  if (!report_) return;
  report_->set_elapsed_ms(link->elapsed_ms());
  *link->mutable_verification() = *report_;
}

void UpkeepNotes::Report(datum::archive::Verification verification) {
  // The -1 makes the report differ from the archive's last one, even with the same fault.
  verification.set_elapsed_ms(-1);
  const std::lock_guard lock(mutex_);
  report_ = std::move(verification);
}

bool UpkeepNotes::has_pending_report() const {
  const std::lock_guard lock(mutex_);
  return report_.has_value();
}

}  // namespace server::archive
