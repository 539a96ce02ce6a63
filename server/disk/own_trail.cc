// SPDX-License-Identifier: Apache-2.0

#include "server/disk/own_trail.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/status.h"
#include "raft/core/log.h"
#include "server/disk/trail_file.h"
#include "store/format/keys.h"
#include "store/format/state_format.h"

namespace server {

OwnTrail::OwnTrail(const Storage* storage)
    : storage_(*storage), trail_(ReadTrailFile(storage->directory->path())) {
  file_is_blank_ = trail_.revision() == store::kEmptyStoreRevision;
  const raft::NodeStart& start = storage->start;
  // The log may have been cut at damage, or copied before the file.
  if (!raft::Log(start.log_base, start.term_runs, start.last_index, {}).Matches(EndOf(trail_)))
    trail_.Clear();
  has_seen_write_ = trail_.revision() > store::kEmptyStoreRevision;
  Follow(storage->machine->applied(), storage->machine->revision());
}

store::Trail OwnTrail::Get() const {
  const std::lock_guard lock(mutex_);
  return trail_;
}

bool OwnTrail::MayHaveForkedFrom(const store::Trail& theirs) const {
  const std::lock_guard lock(mutex_);
  return store::HaveForked(trail_, theirs) || store::HaveForked(whole_, theirs) ||
         (theirs.index() != 0 && !store::MarkAt(whole_, theirs.index()));
}

bool OwnTrail::Follow(raft::LogPosition applied, int64_t revision) {
  std::unique_lock lock(mutex_);
  if (applied.index.value() <= whole_.index()) return false;
  // Only the first mark can come in the middle of a term.
  const bool awaits_mark =
      whole_.terms().empty() && storage_.machine->format() >= store::kFormatOfAncestry;
  if (applied.term.value() == whole_.term() && !awaits_mark) {
    whole_.set_index(applied.index.value());
    trail_.set_index(std::max(trail_.index(), whole_.index()));
    trail_.set_revision(std::max(trail_.revision(), revision));
    return false;
  }
  lock.unlock();
  const auto read = [&](const std::shared_ptr<const store::View>& view) {
    ASSIGN_OR_RETURN(store::Trail next, store::ReadTrail(*view->reader));
    next.set_term(applied.term.value());
    next.set_index(applied.index.value());
    next.set_revision(revision);
    lock.lock();
    if (next.index() > trail_.index()) trail_ = store::Shortened(next);
    whole_ = std::move(next);
    lock.unlock();
    return absl::OkStatus();
  };
  return storage_.machine->WithView(read).ok();
}

void OwnTrail::Save() {
  const std::lock_guard lock(file_mutex_);
  const store::Trail trail = Get();
  if (saved_index_ == trail.index() || storage_.directory->format() < store::kFormatOfAncestry)
    return;
  storage_.log_barrier.Await();
  const bool is_blank = trail.revision() == store::kEmptyStoreRevision;
  if (!WriteTrailFile(storage_.directory->path(), trail, /*sync=*/file_is_blank_ && !is_blank).ok())
    return;
  saved_index_ = trail.index();
  file_is_blank_ = is_blank;
}

void OwnTrail::SaveIfFirstWrite(int64_t revision) {
  if (revision > store::kEmptyStoreRevision && !std::exchange(has_seen_write_, true)) Save();
}

}  // namespace server
