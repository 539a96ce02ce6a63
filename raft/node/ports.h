// SPDX-License-Identifier: Apache-2.0
//
// ports.h: the interfaces that a node needs: log, promises, state machine and transport. The server
// implements them with files, RocksDB and gRPC; the simulator has its own.

#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "base/time.h"
#include "raft/core/configuration.h"
#include "raft/core/types.h"

namespace raft {

// The replicated log on disk.
// Threads:  Append and Sync from the log thread only; Read from any thread.
// Errors:   if the disk refuses Append or Sync, the process ends.
class LogStore {
 public:
  virtual ~LogStore() = default;

  // Writes `entries` after the existing ones. If the log already has an entry at their first index,
  // it is truncated there first (paper 5.3). The entries are durable only after the next Sync.
  // Requires: consecutive indexes, the first at most one past the last entry of the log.
  virtual void Append(std::span<const EntryRef> entries) = 0;

  // Promises: all entries appended before are durable when it returns.
  virtual void Sync() = 0;

  // The entries from `from` on: at least one if it exists, and as many as fit in `bytes_max`.
  // Errors: OutOfRange if `from` is not in the log, DataLoss if the disk returns damaged data.
  virtual absl::StatusOr<std::vector<EntryRef>> Read(Index from, size_t bytes_max) = 0;

  // Removes all entries. The log continues after `base`, which the state contains. Durable when it
  // returns. Threads: log thread only.
  virtual void Restart(LogPosition base) = 0;

  // Deletes the front of the log as far as possible: only entries up to `through`, and not the
  // reserve that is kept for slow peers. Returns the position after which the log now begins.
  // Threads: log thread only.
  virtual LogPosition Release(Index through) = 0;
};

// Stores term and votedFor on disk (meta/).
class PromiseStore {
 public:
  virtual ~PromiseStore() = default;

  // Promises: durable when it returns. Threads: log thread only.
  // Errors:   if the disk refuses the write, the process ends.
  virtual void SaveHardState(const HardState& hard_state) = 0;

  // Records that the log on disk now agrees with the installed snapshot: the log contains the
  // snapshot's position or begins after it. Threads and errors as above.
  virtual void LogSettled(LogPosition position) = 0;
};

// Remembers the last entry that clients may have seen. The state is flushed only now and then, so
// a start applies the log up to that entry before it serves (node_start.h).
class ShownMark {
 public:
  virtual ~ShownMark() = default;
  // Never lowers the mark, and syncs nothing. The mark outlasts the process, but a power loss
  // may leave an older one. Threads: the apply thread.
  virtual void Raise(LogPosition position) = 0;
};

// One committed entry to be applied.
struct ApplyItem {
  EntryRef entry;
  // A client of this member waits for the response. If false, no response is encoded.
  bool response_wanted = false;
};

struct ApplyResult {
  absl::Status status;
  // The encoded response message, if it was wanted and status is OK.
  std::string response;
};

// An installed snapshot.
struct InstalledState {
  LogPosition position;
  // The newest configuration at that position, and the index of its entry.
  Configuration configuration;
  Index configuration_index;
};

// The state that results from applying the log.
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  // Applies committed entries, in log order and without gaps, each exactly once. The new state and
  // the results depend only on the old state and the entries.
  // Requires: items[0].entry->index == applied() + 1. Entries of every kind come here; those
  //           that are not commands only move applied().
  // Promises: (*results)[i] answers items[i]. When it returns, all changes can be read. The
  //           applied index is stored in the same atomic batch as the changes.
  // Threads:  the apply thread only.
  virtual void Apply(std::span<const ApplyItem> items, std::vector<ApplyResult>* results) = 0;

  // The last entry in the state. Threads: any.
  virtual LogPosition applied() const = 0;

  // The digest of the state at the newest multiple of kDigestInterval. Threads: apply thread.
  virtual StateDigest digest() const = 0;
  // The digest at applied(), which members compare when they are idle. It may cover more than
  // digest() does. Threads: apply thread.
  virtual StateDigest idle_digest() const = 0;

  // The state is unreadable or wrong. Apply does nothing until the next Install. Threads: any.
  virtual bool lost() const = 0;
  // Called when this state differs from a quorum's. Threads: any; never blocks.
  virtual void DeclareLost(const absl::Status& why) const = 0;

  // Replaces this state durably by the snapshot `staged`. Afterwards that snapshot no longer
  // exists, even if this fails. Threads: the apply thread only.
  virtual absl::StatusOr<InstalledState> Install(uint64_t staged) = 0;
};

// Sends snapshots to other members, on connections of their own. Threads: the raft thread; never
// blocks.
class SnapshotTransport {
 public:
  virtual ~SnapshotTransport() = default;

  using Done = std::function<void(absl::StatusOr<LogPosition>)>;

  // Sends a snapshot of this node's state, taken soon after the call, to `peer`. `done` is called
  // exactly once, from any thread and in bounded time, with the position of the snapshot that the
  // peer has received. A second snapshot to the same peer is refused while one is under way. `term`
  // is the term in which this node leads. The peer stops receiving snapshots of earlier terms.
  virtual void SendSnapshot(NodeId peer, Term term, Done done) = 0;

  // Deletes the received snapshot `staged`, which is not needed.
  virtual void Discard(uint64_t staged) = 0;
};

// Receives measurements of the node, for metrics. Threads: the raft thread; must not block.
class NodeObserver {
 public:
  virtual ~NodeObserver() = default;
  // The raft thread ran at least one heartbeat interval late while this node was leader.
  virtual void OnLateLeader() = 0;
};

// Sends encoded messages to peers. Messages may be lost, delayed or reordered, but not corrupted
// (the codec checks). Threads: any. Never blocks; drops messages when a peer's queue is full.
class Transport {
 public:
  virtual ~Transport() = default;
  // An urgent message may overtake others. Otherwise the order is usually kept.
  virtual void Send(NodeId to, absl::Cord bytes, bool urgent) = 0;
  // False if a message to that peer would certainly be lost, because there is no connection.
  virtual bool Reaches(NodeId) const { return true; }
};

}  // namespace raft
