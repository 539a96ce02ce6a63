// SPDX-License-Identifier: Apache-2.0
//
// effects.h: everything that a Core can request, in the order in which it must be done.

#pragma once

#include <optional>
#include <vector>

#include "raft/core/event.h"
#include "raft/core/message.h"
#include "raft/core/types.h"

namespace raft {

// The result of a read request. Not granted: no leader is known or the leader changed; the read
// must be requested again.
struct ReadGrant {
  ReadId id;
  bool granted = false;
  // The state may be read once this index is applied.
  Index read_index;
};

// A publish that this node did not forward, or that its leader refused. It is certainly in no log.
struct RefusedPublish {
  PublishId id;
  RefusalReason reason = RefusalReason::kNoLeader;
};

// A peer, or this node's own state machine, needs entries that are no longer in memory. The answer
// is a Fetched event.
struct Fetch {
  NodeId peer;
  Index from;
};

// A snapshot that was received, and must be installed or deleted.
struct StagedSnapshot {
  uint64_t staged = 0;
  // True: the state machine first applies all entries that it was given before, and then loads the
  // snapshot. The answer is a SnapshotInstalled event. False: the snapshot is deleted.
  bool install = false;
};

// A peer that needs a snapshot of this node's state, and the term in which this node leads.
struct SnapshotRequest {
  NodeId peer;
  Term term;
};

// Several steps may add to one Effects. They then share one fsync (group commit).
struct Effects {
  std::vector<Envelope> send_now;  // 1. may be sent before the disk write

  WriteNumber write;                       // 2. one durable write; zero if there is none:
  std::optional<HardState> hard_state;     //    hard state, then
  std::optional<LogPosition> restart_log;  //    the log is emptied and continues after here,
  std::vector<EntryRef> append;            //    then entries; if the first entry has an existing
                                           //    index, the log is truncated there; then
  std::optional<LogPosition> log_settled;  //    the log now matches the installed snapshot

  std::vector<Envelope> send_after_persist;  // 3. promises: sent only after 2 and all earlier
                                             //    writes are durable
  std::vector<EntryRef> apply;               // 4. committed, in log order
  std::vector<ReadGrant> reads;              // 5. reads that may be served or must be repeated
  std::vector<RefusedPublish> refused;       // 6. publishes that were refused
  std::vector<Fetch> fetches;                // 7. entries to read from the disk
  std::vector<StagedSnapshot> staged;        // 8. snapshots that arrived
  std::vector<SnapshotRequest> snapshots;    // 9. each answered by a SnapshotSent event
  std::optional<Index> release_log;          // 10. the log up to here is no longer needed
  bool state_differs = false;                // 11. this node's state differs from a quorum's
  bool acknowledged_is_gone = false;  // 12. the log lacks entries that this node acknowledged
};

}  // namespace raft
