// SPDX-License-Identifier: Apache-2.0
//
// upkeep.h: regular work in the background: compaction, flushes, preparing the next log segment,
// releasing old log segments, the scrub, and checking the free space.
//
// Threads: one, which may wait for the disk.

#pragma once

#include <atomic>
#include <mutex>
#include <vector>

#include "base/time.h"
#include "raft/node/node.h"
#include "server/config/auto_compaction.h"
#include "server/config/config.h"
#include "server/disk/no_space_alarm.h"
#include "server/disk/storage.h"
#include "server/replica/compaction_waiters.h"
#include "store/scrub.h"

namespace server {

class Upkeep {
 public:
  // All must outlive this object.
  Upkeep(const Config& config, Storage* storage, raft::Node* node, NoSpaceAlarm* alarm,
         CompactionWaiters* compactions);

  // Must be called when the state contains everything that was committed before this boot. Until
  // then, alarms and revisions may be outdated, so no alarm is changed and no automatic
  // compaction is proposed. Threads: any.
  void StateIsCurrent() { state_is_current_ = true; }

  // Finds the prefixes whose keys need most space. May wait for the disk. Threads: any.
  void MeasurePrefixes();
  // The result of the last MeasurePrefixes. Threads: any.
  std::vector<store::PrefixSize> prefixes() const;
  // Threads: any.
  store::ScrubCounts scrub_counts() const { return scrub_.counts(); }

  // Does one round of work. Returns the pause before the next round.
  base::Duration Once(base::TimePoint now);
  // Checks the free space. Returns the pause before the next check. Threads: one of its own,
  // because the disk can fill up while Once waits for a flush.
  base::Duration CheckSpace(base::TimePoint now);

 private:
  void ReleaseLog();
  // Proposes the next automatic compaction if it is due.
  void CompactIfDue(base::TimePoint now);

  const base::Duration request_timeout_;
  Storage* const storage_;
  raft::Node* const node_;
  CompactionWaiters* const compactions_;
  NoSpaceAlarm* const alarm_;
  AutoCompaction auto_compaction_;
  store::Scrub scrub_;
  std::atomic<bool> state_is_current_{false};
  base::TimePoint look_due_;
  mutable std::mutex mutex_;
  std::vector<store::PrefixSize> prefixes_;  // guarded by mutex_
};

}  // namespace server
