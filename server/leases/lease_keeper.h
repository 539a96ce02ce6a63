// SPDX-License-Identifier: Apache-2.0
//
// lease_keeper.h: the leases on this member: the book, the work of the leader, and the messages
// between members.
//
// The thread of Run does the work of the leader and forwards keep-alives. Other threads only queue
// work for it. The thread of KeepFile writes the lease file. One lock protects book and leader. It
// is never held during disk access.
//
// Threads: any.

#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/metrics.h"
#include "base/named_thread.h"
#include "base/time.h"
#include "proto/peer.pb.h"
#include "rpc/client/unary_client.h"
#include "rpc/handler.h"
#include "server/api/lease_clock.h"
#include "server/leases/lease_book.h"
#include "server/leases/lease_file.h"
#include "server/leases/lease_leader.h"
#include "server/members/peer_transport.h"
#include "server/replica/replica.h"
#include "store/engine/engine.h"
#include "store/format/applied_record.h"

namespace server {

inline constexpr char kLeaseRoundMethod[] = "/datum.Peer/LeaseRound";
inline constexpr char kLeaseKeepAliveMethod[] = "/datum.Peer/LeaseKeepAlive";
inline constexpr char kLeaseTimeToLiveMethod[] = "/datum.Peer/LeaseTimeToLive";

class LeaseKeeper final : public LeaseClock {
 public:
  struct Parts {
    Replica* replica;
    const State* state;
    const PeerTransport* peers;
    const base::Clock* clock;
    base::Duration election_timeout;
    // Null: renewals are not written to disk.
    LeaseFile* file = nullptr;
    // For calls to the leader. Null: there are no other members.
    rpc::Dialer* dialer = nullptr;
    // As in GateOptions.
    std::function<int64_t()> calendar_ms;
  };

  // All parts must outlive this object.
  explicit LeaseKeeper(const Parts& parts);

  // Loads the leases of a state, which contains all entries up to `applied`. Must be called before
  // the node starts, and later on the apply thread.
  void Load(const store::LeaseTtls& leases, raft::LogPosition applied);
  // Threads: the apply thread.
  void OnCommit(std::span<const store::WriteOperation> batch, const store::AppliedRecord& numbers);
  // The same for changes that the start has applied after `Load`'s state, up to `applied`.
  void Apply(std::span<const store::LeaseChange> changes, raft::LogPosition applied);
  // Must be called when role, term or leader has changed.
  void Wake();

  void KeepAlive(int64_t lease, base::TimePoint deadline, KeepAliveDone done) override;
  void TimeToLive(int64_t lease, bool keys, base::TimePoint deadline, TimeToLiveDone done) override;

  // Registers the methods for the other members.
  void Register(rpc::Registry* registry);

  // Starts the threads of Run and KeepFile.
  void Start();
  // Does the work that is due now. Called by Run, and by tests.
  void RunOnce();
  // Updates the lease file if that is due. Called by KeepFile, and by tests.
  void FileOnce();
  // Pending requests get the error that the server stops. Idempotent.
  void Stop();
  // Waits for both threads. Requires: Stop was called.
  void Join();
  // Writes the remaining time of all leases. Requires: no entry is applied and no request comes any
  // more, and Join has returned.
  void FileLast();
  // Cancels the requests to other members and waits until their callbacks have run. Requires: Stop
  // was called, and no request comes any more.
  void Disconnect() { clients_.Disconnect(); }

  // For metrics: the keep-alives that this member has granted as the leader, and the leases that
  // have expired meanwhile.
  uint64_t renewed() const { return renewed_.total(); }
  uint64_t expired() const { return expired_.total(); }
  // The number of leases in the state.
  size_t count() const {
    std::lock_guard lock(mutex_);
    return book_.size();
  }

 private:
  using RoundAnswer = absl::StatusOr<datum::peer::LeaseRoundResponse>;
  // Results that wait for the thread of Run.
  struct Answer {
    raft::NodeId from;
    raft::Term term;
    uint64_t number;
    RoundAnswer response;
  };
  struct Ended {
    raft::Term term;
    int64_t lease;
  };
  // The work that the thread does after it has released the lock.
  struct Work {
    LeaseLeader::Effects effects;
    raft::Term term;
    std::vector<Renewal> forward;
    raft::NodeId forward_to;
    // If not 0, the book with this id has noted all of `forward` in that term.
    raft::Term noted_in;
    uint64_t book_id = 0;
    raft::NodeId former_leader;
    std::vector<std::function<void()>> calls;
  };

  // Does all work except for the lease file, until Stop.
  void Run();
  // Keeps the lease file up to date until Stop.
  void KeepFile();

  // These functions require that mutex_ is held.
  Work Plan(base::TimePoint now);
  void PlanForwarding(const raft::NodeStatus& status, base::TimePoint now, Work* work);
  // Ends keep-alives whose deadline has passed. Also returns those that other members have
  // forwarded, because this member is no longer the leader.
  void DropFromQueue(base::TimePoint now, Work* work);
  base::TimePoint NextDue(base::TimePoint now) const;
  void WakeLocked();
  // Reads the renewals of the last boot from the lease file. Empty if the file is older than the
  // state.
  LeaseBook::Ages Recall(raft::Index applied);
  // True if renewals wait until the lease file is written.
  bool FilingIsUrgent() const;
  LeaseBook::Filing PlanFiling(base::TimePoint now) const;

  void Write(const LeaseBook::News& news, bool replaces_file, bool sync);
  void Perform(Work work);
  void AskPeer(LeaseLeader::Question question, raft::Term term);
  void Forward(Work* work);
  void ProposeEnd(int64_t lease, raft::Term term);
  void LookAgain(std::vector<Renewal> renewals);
  void GiveBack(std::vector<Renewal> renewals, base::Duration pause);
  void Finish(Renewal renewal, absl::StatusOr<int64_t> ttl);
  std::set<raft::NodeId> Voters() const;
  // Grows with the distance between the members.
  base::Duration ElectionTimeout() const;
  // Unavailable if the member's address is not known.
  void Call(raft::NodeId member, const char* method, std::string request, base::Duration timeout,
            rpc::UnaryClient::Done done);

  bool IsMeant(uint64_t cluster_id, uint64_t to) const;
  datum::peer::LeaseRoundResponse OnRound(const datum::peer::LeaseRoundRequest& request);
  void OnKeepAlives(const datum::peer::LeaseKeepAliveBatch& batch, rpc::UnaryDone done);
  void TimeToLiveHere(int64_t lease, bool keys, base::TimePoint deadline, TimeToLiveDone done);
  datum::peer::LeaseTimeToLiveAnswer LookUp(int64_t lease, bool keys);
  void TimeToLiveThere(raft::NodeId leader, int64_t lease, bool keys, base::TimePoint deadline,
                       TimeToLiveDone done);
  void TryAgain(int64_t lease, bool keys, base::TimePoint deadline, TimeToLiveDone done);

  const Parts parts_;
  // The last write failed. Used on the thread of KeepFile only.
  bool file_refused_ = false;
  base::Counter renewed_;
  base::Counter expired_;

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  // All below is guarded by mutex_.
  bool woken_ = false;
  bool stopping_ = false;
  LeaseBook book_;
  LeaseLeader leader_;
  // The book has the leases of all entries up to here. The state can be one batch ahead.
  raft::LogPosition applied_;
  bool loaded_ = false;
  // The applied index in the lease file that was loaded. 0 if none was.
  raft::Index remembered_to_;
  std::condition_variable file_wake_;
  base::TimePoint file_look_due_ = base::TimePoint::min();
  base::TimePoint file_sync_due_ = base::TimePoint::min();
  // Keep-alives that wait for a leader, and the number of all keep-alives without an answer.
  std::deque<Renewal> queue_;
  size_t unanswered_ = 0;
  size_t forwards_ = 0;
  raft::NodeId last_leader_;
  base::TimePoint forward_after_ = base::TimePoint::min();
  base::TimePoint drop_due_ = base::TimePoint::min();
  std::vector<Answer> answers_;
  std::vector<Ended> ended_;
  std::multimap<base::TimePoint, std::function<void()>> later_;
  rpc::UnaryClients clients_;

  base::NamedThread thread_;
  base::NamedThread file_thread_;
};

}  // namespace server
