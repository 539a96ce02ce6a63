// SPDX-License-Identifier: Apache-2.0

#include "store/watch/watch_catchup.h"

#include <algorithm>
#include <utility>

#include "base/canary.h"
#include "glog/logging.h"
#include "store/format/errors.h"

namespace store {

absl::Status WatchCatchup::Step(int64_t live_revision) {
  auto first = waiting_.lower_bound({served_through_ + 1, nullptr});
  if (first == waiting_.end()) first = waiting_.begin();
  const int64_t from = first->first;
  CHECK_LE(from, live_revision);
  const auto collect = [&](const ChangeBatch& part) {
    return fanout_->Collect(part, [&](Watcher* watcher, int64_t revision) {
      // Watchers on full streams are left out. They are not in waiting_, and will continue from
      // their next revision later.
      return !watcher->synced && !watcher->stream->full && watcher->next_revision >= from &&
             watcher->next_revision <= revision;
    });
  };
  const absl::StatusOr<ChangeBatch> batch =
      reader_->ReadChanges(from, live_revision, part_bytes_, collect);
  if (absl::Status read = batch.ok() ? collect(*batch) : batch.status(); !read.ok()) {
    fanout_->Drop();
    if (ErrorOf(read) != Error::kCompacted) return read;
    if (CancelCompacted(live_revision)) return absl::OkStatus();
    return absl::InternalError("the store reports changes above its compact revision as compacted");
  }
  const int64_t through = batch->through();
  CHECK_GE(through, from);
  // After the read, because a trim may have come in between.
  if (CancelCompacted(through)) return absl::OkStatus();
  served_through_ = through;
  std::vector<Watcher*> left;
  fanout_->Send([&](Watcher* watcher, int64_t revision) {
    Remove(watcher);
    watcher->next_revision = revision;
    left.push_back(watcher);
  });
  MoveOn(from, through, live_revision);
  for (Watcher* watcher : left) Add(watcher);
  return absl::OkStatus();
}

void WatchCatchup::MoveOn(int64_t from, int64_t through, int64_t live_revision) {
  std::vector<Watcher*> moved;
  const auto begin = waiting_.lower_bound({from, nullptr});
  const auto end = waiting_.lower_bound({through + 1, nullptr});
  for (auto at = begin; at != end; ++at) moved.push_back(at->second);
  waiting_.erase(begin, end);
  for (Watcher* watcher : moved) {
    watcher->next_revision = through + 1;
    if (base::Planted("watch-event-dropped-at-switch") && through == live_revision) {
      ++watcher->next_revision;
    }
    if (base::Planted("watch-event-twice") && through != live_revision) --watcher->next_revision;
    if (through >= live_revision) {
      watcher->synced = true;
      --watcher->stream->unsynced;
    } else {
      Add(watcher);
    }
  }
}

bool WatchCatchup::CancelCompacted(int64_t through) {
  const int64_t end = std::min(through + 1, reader_->CompactRevisionOf({}));
  bool any = false;
  for (auto next = waiting_.begin(); next != waiting_.end() && next->first < end;) {
    const auto entry = *next;
    Watcher* const watcher = entry.second;
    const int64_t compact_revision =
        reader_->CompactRevisionOf(KeyRangeOf(watcher->key, watcher->range_end));
    if (entry.first < compact_revision) {
      if (!std::exchange(any, true)) fanout_->Drop();
      // This may remove other watchers too, if it fills their stream.
      on_compacted_(watcher, compact_revision);
    }
    next = waiting_.upper_bound(entry);
  }
  return any;
}

}  // namespace store
