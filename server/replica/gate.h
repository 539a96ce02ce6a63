// SPDX-License-Identifier: Apache-2.0
//
// gate.h: passes requests of services to the replica: writes and linearizable reads. It applies
// limits and deadlines, and returns the errors that clients expect.
//
// Threads: any. `done` is called exactly once.

#pragma once

#include <atomic>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "base/time.h"
#include "proto/etcd/raft_internal.pb.h"
#include "rpc/handler.h"
#include "server/replica/callers.h"
#include "server/replica/command_fields.h"
#include "server/replica/replica.h"
#include "server/replica/value_checks.h"

namespace server {

struct GateOptions {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  uint64_t max_request_bytes = 1'572'864;
  base::Duration request_timeout = std::chrono::seconds(7);
  base::Duration election_timeout = std::chrono::seconds(1);
  // Returns the milliseconds since 1970. If it is null, writes are stored without their time.
  std::function<int64_t()> calendar_ms;
  // Returns the format of the cluster. A small plain write of a local user does not call it.
  std::function<base::Format()> format;
  std::span<const NewField> new_fields;
  // The state was restored from a backup, and had no entry applied at the start.
  bool just_restored = false;
  bool learner_serves = false;
};

class Gate {
 public:
  // All must outlive the gate. Without `callers`, each call is one of the server itself.
  Gate(const GateOptions& options, Replica* replica, const base::Clock* clock,
       const Callers* callers = nullptr);

  // `checks` must outlive all calls. Requires: there was no call yet.
  void set_value_checks(ValueChecks* checks) { value_checks_ = checks; }

  // Publish fails with this constant text, until it is null again.
  void RefuseWrites(const char* why) { why_refused_ = why; }
  bool takes_writes() const { return why_refused_ == nullptr && CheckInCharge().ok(); }

  // Proposes a write. `done` gets the encoded response.
  void Publish(const rpc::Call& call, const etcdserverpb::InternalRaftRequest& request,
               rpc::UnaryDone done) const;

  // Calls `read` with OK when a linearizable read may use the state of this member, or with an
  // error. `read` runs on a thread that may wait for the disk. A `serializable` read runs at once,
  // unless this member is behind. Then it is a ReadWhileLed.
  void Read(const rpc::Call& call, bool serializable, std::function<void(absl::Status)> read) const;
  // Like Read, for the state at `revision`. If a serializable read asks for a revision that this
  // member has not applied yet, it first waits until this member has applied everything that was
  // committed when the read came. A revision that is still missing then does not exist on any
  // member. Unlike Read, this refuses a linearizable read if the cluster is not in charge.
  void ReadAt(const rpc::Call& call, bool serializable, int64_t revision, const State& state,
              std::function<void(absl::Status)> read) const;

  // Like a linearizable read while there is a leader. Without one, `read` may use the present
  // state, unless clients have seen a newer one.
  void ReadWhileLed(base::TimePoint deadline, std::function<void(absl::Status)> read) const;
  // True if a serializable read need not wait, and would not be refused.
  bool MayReadAtOnce(const rpc::Call& call) const;
  // True if Read would pass any linearizable read on to Replica::ReadIndex now.
  bool MayAskLeader() const;
  // What Read makes of the outcome of that.
  absl::Status StatusOfRead(raft::ReadOutcome outcome, base::TimePoint deadline,
                            base::TimePoint now) const;

  // From now on, pending and new requests end with the error that the server stops.
  void BeginStop() { stopping_ = true; }
  bool stopping() const { return stopping_; }

  // The current term, for response headers.
  uint64_t Term() const { return replica_->status().term.value(); }

  // Fills the header, except for its revision.
  void FillHeader(etcdserverpb::ResponseHeader* header) const;

  // Returns an error if this member cannot serve writes and linearizable reads, because it is a
  // learner that does not serve, has lost its state, has a full disk, or is not in charge.
  absl::Status CheckServed() const;

  // The two parts of CheckServed.
  absl::Status CheckMember() const;
  absl::Status CheckInCharge() const;

  bool IsStandby() const { return replica_->mode() == ReplicaMode::kStandby; }
  // True until a restored member has applied an entry. Before that, no quorum has shown that it was
  // restored from the same backup. So even a serializable read must wait for the leader.
  bool StateIsUnconfirmed() const;
  // For clients that send "hasleader": an error if there is no leader.
  absl::Status CheckLeaderWanted(const rpc::Call& call) const;
  // True if there has been no leader for three election timeouts. An election takes less time, so
  // clients do not notice it.
  bool LeaderIsGone() const;
  // The same for streams that are open. They outlast a longer gap, as in etcd.
  bool LeaderIsLongGone() const;
  // True if this member cannot learn the newest state, for lack of a leader or of disk space.
  bool IsCutOff() const;
  // Grows with the distance between the members.
  base::Duration ElectionTimeout() const;

  // See Callers.
  absl::StatusOr<store::Caller> CallerOf(const rpc::Call& call) const;

  base::TimePoint DeadlineOf(const rpc::Call& call) const;
  base::TimePoint Now() const { return clock_->Now(); }
  int64_t CalendarMs() const { return options_.calendar_ms ? options_.calendar_ms() : 0; }

  const GateOptions& options() const { return options_; }
  Replica& replica() const { return *replica_; }

 private:
  // CheckLeaderWanted and CheckMember. `is_local`: the request needs no leader.
  absl::Status Check(const rpc::Call& call, const raft::NodeStatus& status, bool is_local) const;
  absl::Status CheckLeaderWanted(const rpc::Call& call, const raft::NodeStatus& status) const;
  absl::Status CheckServed(const raft::NodeStatus& status, bool is_local) const;
  bool LeaderIsGone(const raft::NodeStatus& status) const;
  bool LacksName(const store::Caller& caller) const;
  // Refuses the write of a client without a name, before it takes space in the log. It first
  // waits for the current state, in which authentication may be off.
  void RefuseOrPublish(const rpc::Call& call, const etcdserverpb::InternalRaftRequest& request,
                       rpc::UnaryDone done) const;
  // Checks the values, and then calls Send. `tries` counts the earlier ones.
  void CheckAndSend(const rpc::Call& call, etcdserverpb::InternalRaftRequest request, int tries,
                    rpc::UnaryDone done) const;
  // `bytes` is the size of the request.
  void Send(const rpc::Call& call, const store::Caller& caller,
            const etcdserverpb::InternalRaftRequest& request, size_t bytes, int tries,
            rpc::UnaryDone done) const;
  // Calls `read` unless the deadline has passed or the server stops.
  raft::ReadDone Reader(base::TimePoint deadline, std::function<void(absl::Status)> read) const;

  const GateOptions options_;
  // The size of the header that etcd adds to each request in its log.
  const uint64_t header_bytes_;
  Replica* const replica_;
  const base::Clock* const clock_;
  const Callers* const callers_;
  ValueChecks* value_checks_ = nullptr;
  std::atomic<const char*> why_refused_ = nullptr;
  std::atomic<bool> stopping_ = false;
};

}  // namespace server
