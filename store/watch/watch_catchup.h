// SPDX-License-Identifier: Apache-2.0
//
// watch_catchup.h: serves watchers that are behind, from the family `revision`.
//
// One read serves all watchers whose next revision is in the part that was read. The reads go
// through the revisions in turn, and each is limited in size. So a watcher that is far behind does
// not delay the others. Threads: the watch thread.

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "store/format/change_batch.h"
#include "store/watch/watch_fanout.h"
#include "store/watch/watcher.h"

namespace store {

class WatchCatchup {
 public:
  // Called for a watcher whose next revision is compacted. It must call Remove.
  using OnCompacted = std::function<void(Watcher*, int64_t compact_revision)>;

  WatchCatchup(const ChangeReader* reader, WatchFanout* fanout, size_t part_bytes,
               OnCompacted on_compacted)
      : reader_(reader),
        fanout_(fanout),
        part_bytes_(part_bytes),
        on_compacted_(std::move(on_compacted)) {}

  // The watcher needs all changes from its next_revision on.
  void Add(Watcher* watcher) { waiting_.emplace(watcher->next_revision, watcher); }
  void Remove(Watcher* watcher) { waiting_.erase({watcher->next_revision, watcher}); }
  bool idle() const { return waiting_.empty(); }
  size_t size() const { return waiting_.size(); }

  // Reads and sends one part. Watchers that have reached `live_revision` become synced and are
  // removed. Requires: !idle(). Errors: those of ReadChanges and WatchFanout::Collect.
  absl::Status Step(int64_t live_revision);

 private:
  // Sorted by next revision. The order of watchers with the same one does not matter.
  using Waiting = std::set<std::pair<int64_t, Watcher*>>;

  // Looks at the watchers up to this next revision. If it ends any, it drops what was collected.
  bool CancelCompacted(int64_t through);
  // Moves the watchers whose next revision is in [from, through] to the revision after it.
  void MoveOn(int64_t from, int64_t through, int64_t live_revision);

  const ChangeReader* const reader_;
  WatchFanout* const fanout_;
  const size_t part_bytes_;
  const OnCompacted on_compacted_;
  Waiting waiting_;
  // The last revision of the previous part.
  int64_t served_through_ = 0;
};

}  // namespace store
