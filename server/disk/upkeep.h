// SPDX-License-Identifier: Apache-2.0
//
// upkeep.h: regular work in the background: compaction, flushes, preparing the next log segment,
// releasing old log segments, the scrub, and checking the free space.
//
// Threads: up to four of its own, which may wait for the disk.

#pragma once

#include <array>
#include <atomic>
#include <mutex>
#include <optional>
#include <vector>

#include "base/time.h"
#include "base/worker.h"
#include "raft/node/node.h"
#include "server/config/auto_compaction.h"
#include "server/config/config.h"
#include "server/disk/no_space_alarm.h"
#include "server/disk/space_watch.h"
#include "server/disk/storage.h"
#include "server/replica/compaction_waiters.h"
#include "store/scrub.h"

namespace server {

class Upkeep {
 public:
  // All must outlive this object.
  Upkeep(const Config& config, Storage* storage, raft::Node* node, SpaceWatch* space,
         NoSpaceAlarm* alarm, CompactionWaiters* compactions);

  // Must be called when the state contains everything that was committed before this boot. Until
  // then, alarms and revisions may be outdated, so no alarm is changed and no automatic
  // compaction is proposed. Threads: any.
  void StateIsCurrent() { state_is_current_ = true; }

  // The log keeps the entries after `index` while it is smaller than --archive-backlog-bytes, and
  // the disk has room. Threads: any.
  void KeepLogAfter(raft::Index index) { kept_after_ = index.value(); }

  // The prefixes whose keys need most space, as last measured. Threads: any.
  std::vector<store::PrefixSize> prefixes() const;
  // Threads: any.
  store::ScrubCounts scrub_counts() const { return scrub_.counts(); }

  // `clock` must outlive Join.
  void Start(const base::Clock* clock);
  // Must be called after each commit. Threads: any.
  void KeepAwake();
  void Stop();
  void Join();

 private:
  // Does one round of work. Returns the pause before the next round.
  base::Duration Once(base::TimePoint now);
  // Checks the free space. Returns the pause before the next check. It has its own thread, because
  // the disk can fill up while Once waits for a flush.
  base::Duration CheckSpace(base::TimePoint now);
  // Prepares the next log segment. It has its own thread, so that it never waits for a flush.
  base::Duration PrepareSegment();
  void MeasurePrefixesIfDue(base::TimePoint now);
  // Frees disk space. It has its own thread, because a step may take seconds.
  base::Duration Reclaim(base::TimePoint now);
  // All members would flush at the same moment. They take turns, so that a quorum is free.
  bool WaitsForItsTurn(base::TimePoint now);
  void ReleaseLog();
  std::array<base::Worker*, 4> Workers() {
    return {&rounds_, &space_checks_, &segments_, &reclaims_};
  }
  // Proposes the next automatic compaction if it is due.
  void CompactIfDue(base::TimePoint now);

  const base::Duration request_timeout_;
  const uint64_t min_free_bytes_;
  const bool log_reserve_follows_store_;
  const uint64_t backlog_bytes_;
  const bool is_standby_;
  Storage* const storage_;
  raft::Node* const node_;
  CompactionWaiters* const compactions_;
  SpaceWatch* const space_;
  NoSpaceAlarm* const alarm_;
  AutoCompaction auto_compaction_;
  store::Scrub scrub_;
  std::atomic<bool> state_is_current_{false};
  std::atomic<uint64_t> kept_after_ = UINT64_MAX;
  base::TimePoint look_due_;
  std::optional<base::TimePoint> turn_at_;
  // Used by CheckSpace.
  bool steps_back_ = false;
  // Used by Reclaim: the last compaction that has ended, and when it saw that.
  int64_t dropped_to_ = 0;
  base::TimePoint dropped_at_;
  base::TimePoint prefixes_due_;
  mutable std::mutex mutex_;
  std::vector<store::PrefixSize> prefixes_;  // guarded by mutex_

  base::Worker rounds_;
  base::Worker space_checks_;
  base::Worker segments_;
  base::Worker reclaims_;
};

}  // namespace server
