// SPDX-License-Identifier: Apache-2.0
//
// event.h: everything that can happen to a Core.

#pragma once

#include <variant>
#include <vector>

#include "raft/core/configuration.h"
#include "raft/core/message.h"
#include "raft/core/types.h"

namespace raft {

// The number of a write. All durable changes of one Effects are one write.
using WriteNumber = base::StrongNumber<struct WriteNumberTag>;

// Time has passed. The Core runs the tasks that are due.
struct Tick {};

// Writes from clients of this node, in the order in which they came.
struct Publish {
  std::vector<Proposal> proposals;
};

// All writes up to this one are durable. An entry counts as persisted only after this event.
struct Persisted {
  WriteNumber write;
};

// The state machine has applied all entries up to here.
struct Applied {
  Index index;
  // The newest digest of its state.
  StateDigest digest;
  // The digest at `index`, in case no entry follows.
  StateDigest idle_digest;
};

// A client of this node requests a linearizable read.
struct ReadRequest {
  ReadId id;
};

// The answer to Effects::fetches: entries read from disk. Empty if the disk no longer has them.
struct Fetched {
  NodeId peer;
  Index from;
  std::vector<EntryRef> entries;
};

// Leadership must be transferred to `to`, or to the best successor if `to` is kNobody. Ignored if
// this node is not the leader.
struct TransferLeadership {
  NodeId to;
};

// The connection to a peer broke or was refused. This is a hint that the peer has crashed, not a
// proof.
struct PeerLost {
  NodeId peer;
};

// The log of this node, or of a connected peer, has this committed entry. Raft needs no such report
// unless the disks of a quorum have gone back. Then the report keeps the entry from being lost.
struct HasCommitted {
  NodeId node;
  LogPosition position;
};

// A complete snapshot from a leader is durable on this disk, beside the state in use. `staged`
// identifies it.
struct SnapshotArrived {
  LogPosition position;
  uint64_t staged = 0;
};

// The state machine now uses the snapshot of Effects::staged, or could not load it.
struct SnapshotInstalled {
  bool ok = false;
  LogPosition position;
  Configuration configuration;
  // The index of the entry with that configuration.
  Index configuration_index;
};

// A transfer that Effects::snapshots requested has ended.
struct SnapshotSent {
  NodeId peer;
  bool ok = false;
  LogPosition position;
};

// The state up to `index` is durable. After a crash, the log entries up to `index` are not needed.
struct StateFlushed {
  Index index;
  // The disk can spare no more log for learners that receive a snapshot.
  bool log_is_long = false;
};

// The log on disk now begins after `base`.
struct LogReleased {
  LogPosition base;
};

// The state machine's state is unreadable or wrong.
struct StateLost {};

// The free space on this node's disk has changed.
struct DiskChecked {
  DiskRoom room = DiskRoom::kEnough;
};

// This process did not run for `length` (the machine was paused or the process stopped), so it
// could hear no other member. This event is handled before those that arrived during the pause.
struct StoodStill {
  base::Duration length;
};

using Event =
    std::variant<Tick, Envelope, Publish, Persisted, Applied, ReadRequest, Fetched,
                 TransferLeadership, PeerLost, HasCommitted, SnapshotArrived, SnapshotInstalled,
                 SnapshotSent, StateFlushed, LogReleased, StateLost, DiskChecked, StoodStill>;

}  // namespace raft
