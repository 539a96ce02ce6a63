// SPDX-License-Identifier: Apache-2.0
//
// node.h: the Raft node of one member, as the server uses it.
//
// It uses three threads: raft (the only one that uses the Core; the server provides it), log (the
// only one that syncs) and apply (the only one that writes the state). Callbacks run on answer
// threads, and those of reads on read threads. They may read the state and encode a response. Only
// `on_status` runs on the raft thread and must not block.

#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/task_runner.h"
#include "base/time.h"
#include "raft/core/core.h"
#include "raft/core/types.h"
#include "raft/node/log_barrier.h"
#include "raft/node/node_start.h"
#include "raft/node/ports.h"
#include "raft/node/role_history.h"

namespace raft {

// The result of a publish.
struct PublishOutcome {
  enum class Kind {
    kApplied,   // durable on a quorum and applied here; `result` is the response
    kDropped,   // certainly never applied: it may be retried
    kTimedOut,  // may or may not be applied: the deadline passed
    kUnknown,   // may or may not be applied: the node stopped, or its state was replaced
    kRefused,   // not proposed: too many publishes are pending
    kNoLeader,  // not proposed: no leader was known until the deadline
    // Only for ChangeConfiguration, not proposed:
    kConfigurationChanged,  // based on an old configuration, or the last change is not finished
    kLearnerNotReady,       // the learner to be promoted is too far behind
    kBadConfiguration,      // differs from the newest by more than one voter, or is invalid
  };
  Kind kind = Kind::kUnknown;
  ApplyResult result;
  // If applied: the index of its log entry.
  Index index = {};
};
using PublishDone = std::function<void(PublishOutcome)>;

// The result of a request for a linearizable read.
enum class ReadOutcome {
  kReady,     // this member's state has reached the read index: read it now
  kTimedOut,  // no confirmation by a quorum, or apply too slow, until the deadline
  kNoLeader,  // no leader was known until the deadline
  kRefused,   // too many reads are pending
  kStopped,
};
using ReadDone = std::function<void(ReadOutcome)>;

// The status of the node. All fields are from the same moment, so `leader` is the leader of `term`.
struct NodeStatus {
  NodeId self;
  Role role = Role::kFollower;
  Term term;
  NodeId leader;                                            // kNobody if none is known
  base::TimePoint leader_lost_at = base::TimePoint::min();  // when `leader` became nobody
  Index commit_index;
  Index applied_index;
  Index persisted_index;
  Index last_index;
  // The highest index that a linearizable read had to wait for.
  Index read_index;
  // Why the commit index does not move, as far as this member can tell.
  CommitWait commit_wait = CommitWait::kNone;
  // This member abstains: it has lost acknowledged log entries, and does not vote until it has them
  // again.
  bool abstaining = false;
  // The data directory was restored from an older copy. Other members ignore this boot, so the
  // process should end. The next boot abstains until it has caught up.
  bool has_later_boot = false;
  // The state is lost and is being replaced.
  bool state_lost = false;
  // After a start, the loss of the state or a step back, this member has not caught up yet.
  bool is_behind = false;
  // The state is older than the one that clients have seen before this start.
  bool lacks_shown = false;
  // See raft/core/disk_room.cc.
  DiskRoom room = DiskRoom::kEnough;
  bool quorum_lacks_room = false;
  bool steps_back = false;
  bool is_learner = false;
  bool transferring = false;
  // As measured. See raft/core/core.h.
  base::Duration round_trip{};
  base::Duration election_timeout{};
  base::Duration transfer_timeout{};
  base::TimePoint unrivalled_until = base::TimePoint::min();
};

// The status, with what only a person who watches the node needs. All from the same moment.
struct NodeDetails {
  NodeStatus status;
  // kForever on the leader, and on a node that may not stand for election.
  base::TimePoint leader_due = base::kForever;
  // kForever except on the leader.
  base::TimePoint heartbeat_due = base::kForever;
  // Oldest first, and never empty. The last one has the present state.
  std::vector<RoleChange> changes;
  // On the leader: the peers whose disks are full, and which take no entries.
  std::vector<NodeId> stepped_back;
};

struct NodeOptions {
  NodeId self;
  // The voters of a new cluster. Empty for a member that joins an existing one.
  std::vector<NodeId> voters;
  // The command of the first entry of a new cluster (raft/core/configuration.h). It names the
  // members, so that those that join later learn them from the log. Empty: no such entry is
  // written.
  std::string bootstrap_command;
  base::Duration heartbeat_interval = std::chrono::milliseconds(100);
  // Followers wait for a leader for a random time between one and two election timeouts.
  base::Duration election_timeout = std::chrono::milliseconds(1000);
  // This node leads only as long as no other voter can.
  bool avoids_leadership = false;
  // Limits on pending publishes and reads. Requests beyond them are refused.
  size_t inbox_publishes_max = 20'000;
  size_t inbox_bytes_max = 64 << 20;
  // Publishes wait while more committed entries than this are not applied.
  uint64_t apply_gap_max = 20'000;
  // Limits on the commands in one AppendEntries (which has at least one entry), and on the messages
  // that a peer has not answered.
  size_t append_bytes_max = 1 << 20;
  size_t in_flight_messages_max = 512;
  // The size of the log entries that are kept in memory for slow peers.
  size_t log_cache_bytes_max = 32 << 20;
  // The size of the committed entries that may wait to be applied. More are read from disk later,
  // and publishes wait. They also wait while this much is not committed.
  size_t applying_bytes_max = 64 << 20;
  // The threads that run the callbacks of reads.
  int read_threads = 2;
  // The process ends if the disk does not finish a write for this long, while the others commit. 0:
  // never.
  base::Duration disk_stall_max = std::chrono::seconds(20);
  uint64_t random_seed = 0;

  absl::Status Validate() const;
};

// The objects that a node works with. All must outlive it.
struct NodePorts {
  const base::Clock* clock;
  LogStore* log;
  PromiseStore* promises;
  StateMachine* machine;
  Transport* transport;
  SnapshotTransport* snapshots;
  // Provides the raft thread.
  base::TaskRunner* runner;
  // These may be null.
  NodeObserver* observer = nullptr;
  LogBarrier* barrier = nullptr;
  ShownMark* shown = nullptr;
};

class Node {
 public:
  // `on_status` is called on the raft thread when the role, term or leader changes.
  Node(const NodeOptions& options, NodeStart start, const NodePorts& ports,
       std::function<void(const NodeStatus&)> on_status);
  // Stops the node if it still runs.
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  void Start();
  // Ends the threads. Pending publishes end as kUnknown, or as kDropped if they were not proposed
  // yet; reads end as kStopped. May be called again.
  void Stop();

  // Proposes a write. `done` is called exactly once. The write is applied at most once.
  // Threads: any.
  void Publish(std::string command, base::TimePoint deadline, PublishDone done);

  // As Publish, for an entry of kind kConfiguration. `based_on` is the index of the configuration
  // entry from which the new one was computed. If that is not the newest, the change is refused.
  void ChangeConfiguration(std::string command, Index based_on, base::TimePoint deadline,
                           PublishDone done);

  // As Publish, for an entry of kind kFormat.
  void PublishFormat(std::string command, base::TimePoint deadline, PublishDone done);

  // If this node leads, hands leadership to `to`, or to the best successor if `to` is kNobody.
  // Threads: any.
  void TransferLeadership(NodeId to);

  // Reports of the server. raft/core/event.h describes them. Threads: any.
  void Report(PeerLost report);
  void Report(HasCommitted report);
  void Report(SnapshotArrived report);
  void Report(StateFlushed report);
  void Report(StateLost report);
  void Report(DiskChecked report);

  // Calls `done` when a local read is linearizable (thesis 6.4), or when the request has failed.
  // `done` is called exactly once. Threads: any.
  void ReadIndex(base::TimePoint deadline, ReadDone done);

  // Calls `done` on a read thread at once, for a read of this member's present state. Threads: any.
  void LocalRead(ReadDone done);

  // Handles an encoded message from a peer. An invalid one is logged and dropped. Threads: any.
  void Receive(std::string_view bytes);

  // Threads: any.
  NodeStatus status() const;
  NodeDetails details() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace raft
