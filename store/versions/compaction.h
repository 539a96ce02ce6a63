// SPDX-License-Identifier: Apache-2.0
//
// compaction.h: the background work of a compaction, done in small steps.
//
// A compaction to revision C, applied when the store was at revision A, has three stages:
//  1. Scan `revision` from C to A. If a change there replaced a version at or below C, copy that
//     version to `kept`, under the key of the change that replaced it. Changes after A do this
//     themselves (change_writer.h). So do those after an earlier compaction that was applied at C
//     or later, and the scan ends there.
//  2. Flush. Then the copies survive a crash, and a replay of the log needs nothing below C.
//  3. Delete `revision` below C, and `kept` and tombstones up to C. The changes at C itself stay,
//     for watchers that start at the compact revision.
// After a crash, unfinished work is repeated. That is safe, because each copy has the same key and
// value as before. The background work never changes the result of an apply or a read.
//
// Stages 2 and 3 wait for the readers that began before the compaction (Pin).
//
// Threads: dropped_to from any; Pin and Request from the apply thread; Step from one
// background thread.
// Errors:  those of the engine's reads; DataLoss if a version is in neither `revision` nor `kept`.

#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/engine/engine.h"
#include "store/format/keys.h"
#include "store/versions/trims.h"

namespace store {

class Compaction {
 public:
  // `engine` must outlive this. `dropped_to` is the value stored by an earlier boot, or
  // kNeverCompacted.
  Compaction(Engine* engine, int64_t dropped_to) : engine_(engine), dropped_to_(dropped_to) {}

  // The store, at revision `compacted_at`, was compacted to `compact_revision`. Requires: the
  // engine already contains this compaction.
  void Request(int64_t compact_revision, int64_t compacted_at);
  // All changes after `revision` keep the versions up to it. Requires: no lower one than before.
  void NoteKeptAfter(int64_t revision);

  // Handles up to `records_max` changes of stage 1, or does a later stage. True if there is more to
  // do. `trims` are those of the newest view.
  absl::StatusOr<bool> Step(size_t records_max, const Trims& trims = Trims::default_instance(),
                            bool may_flush = true);

  // Nothing that a reader needs at `compact_revision` or later is deleted while a copy of the
  // result exists. Requires: no higher compact revision was requested.
  std::shared_ptr<const void> Pin(int64_t compact_revision, int64_t trims_edition = 0);
  bool IsPinnedBeforeTrim(int64_t edition);

  // Changes below this revision may be deleted. The revision is raised before any are deleted.
  const std::atomic<int64_t>* dropped_to() const { return &dropped_to_; }

 private:
  // A version to copy to `kept`, and the change that replaced it.
  struct Replaced {
    Revision version;
    Revision successor;
    // TrimEraser may have erased the version.
    bool is_trimmed = false;
  };
  struct Job {
    int64_t compact_revision = 0;
    int64_t scan_through = 0;
    // The next change to scan.
    Revision next;
    bool scanned = false;
    // What the scan has found. While `copies`, it is sorted by descending version.
    std::vector<Replaced> found = {};
    bool copies = false;
  };

  // Starts the newest requested job if none is under way. False if there is nothing to do.
  bool HasJob();
  absl::Status Scan(size_t records_max, const Trims& trims);
  absl::Status Copy(size_t records_max);
  bool IsPinnedBelow(int64_t revision);
  void AllowDrops(int64_t compact_revision);
  void Drop();

  Engine* const engine_;
  std::atomic<int64_t> dropped_to_;
  // Used by the background thread only. A newer request waits until this job is done.
  std::optional<Job> job_;
  bool has_begun_ = false;
  std::mutex mutex_;
  // Protected by mutex_.
  std::optional<Job> requested_;
  // The arguments of NoteKeptAfter. An earlier release may have applied the changes of other boots.
  std::set<int64_t> kept_after_;
  // By the arguments of Pin.
  std::map<std::pair<int64_t, int64_t>, std::weak_ptr<const void>> pins_;
};

}  // namespace store
