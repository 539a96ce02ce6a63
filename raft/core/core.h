// SPDX-License-Identifier: Apache-2.0
//
// core.h: the Raft algorithm as a deterministic state machine.
//
// Step() takes one event, and adds the resulting work to an Effects. The class has no thread, lock,
// clock, disk or socket: time is an argument, and randomness comes from a seeded member. The .cc
// files are named after the tasks of the algorithm:
//   core.cc         terms, the dispatch table (paper 5.1)
//   election.cc     election task, votes (paper 5.2, 5.4.1; thesis 9.6)
//   heartbeat.cc    heartbeat task, check-quorum (thesis 6.2)
//   timers.cc       timeouts that follow the measured round trips and syncs
//   publish.cc      the first step of the publish path: a write gets its term and index
//   replication.cc  the leader's side of AppendEntries, commit (paper 5.3, 5.4.2)
//   following.cc    the follower's side of AppendEntries
//   persistence.cc  which entries are durable on this disk, and may be applied
//   abstaining.cc   nodes that may have lost entries that they had acknowledged
//   reading.cc      read index (thesis 6.4)
//   commit_wait.cc  why the commit index does not move
//   membership.cc   changes of the configuration, one at a time (thesis 4)
//   transfer.cc     leadership transfer (thesis 3.10), on request or because a disk stalls
//   snapshot.cc     sending and installing snapshots, releasing the log
//   state_check.cc  members whose state is lost or differs from the others'
//   disk_room.cc    members whose disk is full

#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "raft/core/commit_wait.h"
#include "raft/core/configuration.h"
#include "raft/core/effects.h"
#include "raft/core/event.h"
#include "raft/core/leadership.h"
#include "raft/core/log.h"

namespace raft {

struct CoreOptions {
  NodeId self;
  // The boot number of this process. Each boot of this node has a higher one.
  Boot boot;
  // The configuration in force before any entry that changes it. Empty: this node joins an existing
  // cluster and learns the members from the log.
  Configuration configuration;
  // If not empty: the command of the first entry of a new cluster, a configuration entry. The first
  // leader appends it.
  std::string bootstrap_command;
  base::Duration heartbeat_interval = std::chrono::milliseconds(100);
  // Followers wait for a leader for a random time between one and two election timeouts. This is
  // the floor of Core::election_timeout.
  base::Duration election_timeout = std::chrono::milliseconds(1000);
  // This node leads only as long as no other voter can.
  bool avoids_leadership = false;
  // Limits on one AppendEntries, and on all messages that a peer has not answered.
  // All learners together get the bytes of one voter.
  size_t append_bytes_max = 1 << 20;
  size_t in_flight_bytes_max = 16 << 20;
  size_t in_flight_messages_max = 512;
  // Publishes wait while the uncommitted entries exceed this size.
  size_t uncommitted_bytes_max = 128 << 20;
  // Publishes wait while more committed entries than this are not applied here.
  uint64_t apply_gap_max = 20'000;
  // Publishes are refused while those that wait exceed this size.
  size_t waiting_bytes_max = 128 << 20;
  size_t log_cache_bytes_max = 64 << 20;
  // Limit on the entries that the state machine was given and has not applied yet.
  size_t applying_bytes_max = 64 << 20;
  uint64_t random_seed = 0;
};

// The data that was loaded from disk.
struct CoreStart {
  HardState hard_state;
  Log log;
  Index applied;
  // Configurations with the index of their log entry, ascending: first the one in the state, then
  // those in the log after it. If empty, CoreOptions::configuration is used.
  std::vector<std::pair<Index, Configuration>> configurations;
  StateDigest digest;
  // The state could not be read: this node needs a snapshot from the leader.
  bool state_lost = false;
};

class Core {
 public:
  // Every node starts as a follower, which waits for a leader for a random time from `now`.
  Core(CoreOptions options, CoreStart start, base::TimePoint now);

  // Handles one event, and adds the resulting work to *effects. Steps may share one Effects.
  void Step(base::TimePoint now, Event event, Effects* effects);

  // The time of the next Tick. Leader: the next heartbeat or quorum check. Others: leader due, or
  // kForever if this node knows no leader and may not stand for election.
  base::TimePoint next_due() const;
  bool MayStand() const;
  // The time of the leader's next heartbeat. kForever on other nodes.
  base::TimePoint heartbeat_due() const {
    return leading_ ? leading_->heartbeat_due : base::kForever;
  }

  // The time that this node needs to hear from a quorum, or from its leader. 0 if it is not known.
  base::Duration round_trip() const { return round_trip_; }
  base::Duration election_timeout() const;
  // Until then, no quorum has missed this leader for an election timeout. This is only a hint.
  base::TimePoint unrivalled_until() const {
    return leading_ && !transferring() ? leading_->unrivalled_until : base::TimePoint::min();
  }
  // The time after which a transfer of leadership is given up.
  base::Duration transfer_timeout() const;

  // Receives one line for each change of role or term.
  void set_trace(std::function<void(const std::string&)> trace) { trace_ = std::move(trace); }

  NodeId self() const { return options_.self; }
  Role role() const { return role_; }
  Term current_term() const { return hard_state_.current_term; }
  const HardState& hard_state() const { return hard_state_; }
  // The leader of the current term. kNobody if this node has not heard from it.
  NodeId leader() const { return leader_; }
  const Log& log() const { return log_; }
  Index commit_index() const { return commit_index_; }
  // The highest commit index that this node has heard of. Its log may be shorter.
  Index cluster_commit() const { return std::max(commit_index_, heard_commit_); }
  Index persisted_index() const { return persisted_index_; }
  Index last_handed_out() const { return handed_out_; }
  Index last_applied() const { return last_applied_; }
  // The newest configuration in the log, committed or not (thesis 4.1), and the index of its entry
  // (0 if it has none).
  const Configuration& configuration() const { return configurations_.back().second; }
  Index configuration_index() const { return configurations_.back().first; }
  bool transferring() const { return leading_ && leading_->transfer; }
  bool state_lost() const { return state_lost_; }
  // True from a start, the loss of the state or a step back until this node has applied what the
  // leader had committed by then.
  bool is_behind() const { return is_behind_; }
  DiskRoom room() const { return room_; }
  // The disk is nearly full, and the other voters are no quorum with room.
  bool quorum_lacks_room() const { return room_ != DiskRoom::kEnough && !IsSpared(); }
  // The disk is full, so this node takes no entries. The other voters commit without it.
  bool steps_back() const { return room_ == DiskRoom::kFull && !is_leader() && IsSpared(); }
  // The same for a peer. Requires: this node leads.
  bool HasSteppedBack(NodeId peer) const;
  // True if a leader has heard from a later boot of this node, or from another boot with the same
  // number. Then this data directory is an older copy.
  bool has_later_boot() const { return hard_state_.later_boot >= options_.boot; }
  CommitWait commit_wait() const;
  // For a node whose disk stalls: true unless a leader has a working quorum without it.
  bool is_needed() const;
  // The time at which the oldest write that is not durable yet was requested.
  std::optional<base::TimePoint> oldest_write_at() const;
  // The leader's record of each peer. Empty on other nodes.
  const std::map<NodeId, Progress>& progress() const {
    static const std::map<NodeId, Progress> kNone;
    return leading_ ? leading_->progress : kNone;
  }

 private:
  friend void CheckInvariants(const Core& core);  // invariants.h

  // core.cc
  void OnTick();
  void Receive(Envelope envelope);
  void ReceiveFromOlderTerm(const Envelope& envelope);
  void Dispatch(Envelope envelope);
  void BecomeFollower(Term term, NodeId leader);
  void EnterTerm(Term term, std::optional<NodeId> voted_for);
  void HearLeader(const Envelope& envelope);
  void ReadLeaderClock(const Envelope& envelope);
  void Trace(const std::string& line);
  void Send(NodeId to, Message message);
  void SendAfterPersist(NodeId to, Message message);
  void PersistHardState();
  void BeginWrite();
  void Ignore(const Envelope&) {}

  // timers.cc
  // Longer times are pauses. They must not delay the next fail-over.
  static constexpr base::Duration kRoundTripMax = std::chrono::milliseconds(750);
  static constexpr base::Duration kSyncMax = std::chrono::seconds(4);
  base::Duration RandomElectionTimeout();
  base::Duration RandomUpTo(base::Duration limit);
  base::Duration NextTryIn();
  base::Duration RoundTripSince(base::TimePoint asked_at) const;
  void AdoptRoundTrip(base::Duration measured);
  void MeasureQuorum(const std::map<NodeId, Progress>& peers);
  base::Duration SyncTimeOf(NodeId node) const;
  bool IsMuchSlower(base::Duration sync, base::Duration other) const;

  // election.cc
  void ElectionTask();
  void StartPreVote();
  void StartElection(bool transfer);
  void BecomeLeader();
  bool HasLiveLeader() const;
  bool IsUpToDate(LogPosition last_log) const;
  bool WritesHardState() const;
  bool AwaitsElection(NodeId asker) const;
  void OnVoteDurable();
  void OnPreVote(const Envelope& envelope);
  void OnRequestVote(const Envelope& envelope);
  void OnRequestVoteReply(const Envelope& envelope);
  bool Elect(const std::set<NodeId>& voters) const;
  void CountPreVote(NodeId voter);
  void CountVote(NodeId voter);
  void OnVoteRefused(NodeId voter);

  // heartbeat.cc
  void HeartbeatTask();
  enum class Audience { kVoters, kAll };
  void BroadcastHeartbeat(Audience audience);
  void CheckQuorum();
  void OnHeartbeat(const Envelope& envelope);
  void OnHeartbeatReply(const Envelope& envelope);

  // publish.cc
  void OnPublish(Publish publish);
  void Forward(std::vector<Proposal> proposals);
  bool TooLate(const Proposal& proposal) const;
  // Refused publishes, by their origin and the reason.
  using Refusals = std::map<std::pair<NodeId, RefusalReason>, std::vector<PublishId>>;
  void Enqueue(NodeId origin, Proposal proposal, Refusals* refusals);
  void AppendWaiting(Refusals refusals);
  std::optional<RefusalReason> RefuseProposal(const Proposal& proposal) const;
  void OnPublishForward(const Envelope& envelope);
  void OnPublishRefusal(const Envelope& envelope);
  void AppendOwn(EntryKind kind, NodeId origin, PublishId id, std::string command);
  bool IsOverloaded() const;

  // replication.cc
  void SendAppends();
  void SendAppends(NodeId peer, Progress* progress);
  bool SendEntries(NodeId peer, Progress* progress);
  void SendPosition(NodeId peer, Progress* progress);
  void SendFetched(NodeId peer, Progress* progress, std::vector<EntryRef> entries);
  bool WindowFull(NodeId peer, const Progress& progress) const;
  Progress* HearPeer(const Envelope& envelope);
  void OnAppendEntriesReply(const Envelope& envelope);
  void OnAccepted(NodeId peer, const AppendEntriesReply& reply, Progress* progress);
  void OnRejected(NodeId peer, const AppendEntriesReply& reply, Progress* progress);
  void OnFetched(Fetched fetched);
  void AdvanceCommit();

  // following.cc
  void OnAppendEntries(const Envelope& envelope);
  bool WouldLoseCommitted(const std::vector<EntryRef>& entries) const;
  void AppendFromLeader(const std::vector<EntryRef>& entries);
  void CommitUpTo(Index index);
  void UpdateBehind();

  // persistence.cc
  void OnPersisted(WriteNumber write);
  void OnOwnFetched(const Fetched& fetched);
  void OnApplied(const Applied& applied);
  bool MayApply(const Entry& entry) const;
  void FreeApplied();
  void HandOutCommitted();
  void HandOut(const EntryRef& entry);
  void EvictLog();
  void TruncateFrom(Index first);

  // abstaining.cc
  void NoteAcknowledged(Index match_index, Progress* progress) const;
  void CheckAcknowledged(const Heartbeat& heartbeat);
  void AbstainIfEntriesAreMissing(const Heartbeat& heartbeat);
  void OnLaterBoot(Boot boot);
  void Abstain(const char* why);
  void VoteAgainIfComplete();

  // reading.cc
  void OnReadRequest(ReadId id);
  void OnReadIndexRequest(const Envelope& envelope);
  bool RequestConfirmsLeader(const Envelope& request);
  void OnReadIndexReply(const Envelope& envelope);
  void StartReadRoundIfDue();
  void FinishReadRoundIfConfirmed();
  void AnswerRead(const ReadQueue::Read& read, std::optional<Index> read_index);
  bool CommittedInOwnTerm() const;

  // membership.cc
  std::optional<RefusalReason> RefuseConfiguration(const Proposal& proposal) const;
  void AdoptConfiguration(const Entry& entry);
  void CutConfigurations(Index first);
  void UpdatePeers();
  void LeaveIfRemoved();

  // transfer.cc
  void OnTransferLeadership(NodeId to);
  NodeId BestSuccessor(bool heard) const;
  void SendTimeoutNowIfCaughtUp();
  void OnTimeoutNow(const Envelope& envelope);
  void TransferTask();
  void HandOverIfAvoiding();
  bool DiskStalls() const;
  bool DiskLagsBehindOthers() const;
  bool NeedsStalled(NodeId stalled) const;
  void OnPeerLost(NodeId peer);

  // snapshot.cc
  void RequestSnapshot(NodeId peer, Progress* progress);
  void OnSnapshotSent(const SnapshotSent& sent);
  void OnSnapshotArrived(const SnapshotArrived& arrived);
  void OnSnapshotInstalled(const SnapshotInstalled& installed);
  void OnStateFlushed(const StateFlushed& flushed);
  void OnLogReleased(LogPosition base);

  // state_check.cc
  void OnStateLost();
  void OnStoodStill(base::Duration length);
  void RecordDigest(StateDigest digest);
  void RecordDigestIfIdle();
  void NoteDigest(NodeId node, StateDigest digest);
  void FindAgreedDigest(Index index);
  void CompareWithAgreed(StateDigest agreed);

  // disk_room.cc
  bool CanSpare(NodeId member) const;
  void OnDiskChecked(DiskRoom room);
  void CountBacklog(const AppendEntries& append);
  bool IsSpared() const;
  bool AvoidsLeadership() const;

  bool is_leader() const { return role_ == Role::kLeader; }

  CoreOptions options_;
  base::Random random_;
  std::function<void(const std::string&)> trace_;

  // Valid during a Step only.
  base::TimePoint now_;
  Effects* effects_ = nullptr;

  // The promises of this node. They may be newer than those on disk. A message that depends on them
  // is sent only after they are durable.
  HardState hard_state_;
  Log log_;
  // The configurations in the log with the index of their entry, ascending. Never empty.
  std::vector<std::pair<Index, Configuration>> configurations_;
  Role role_ = Role::kFollower;
  NodeId leader_;

  // The highest entry known to be durable on a quorum. Never falls.
  Index commit_index_;
  Index heard_commit_;
  // Heartbeat::needs_receiver.
  bool leader_needs_this_ = false;
  // Heartbeat::spares_receiver.
  bool leader_spares_this_ = false;
  DiskRoom room_ = DiskRoom::kEnough;
  // The size of the entries that the others had committed before this full disk took them.
  uint64_t backlog_bytes_ = 0;
  bool is_behind_ = true;
  // While this node is behind: the first commit index that it has heard from a leader.
  std::optional<Index> catch_up_to_;
  // See HasCommitted. A peer counts until it is lost.
  std::map<NodeId, LogPosition> committed_;
  // The highest entry that is durable here. Falls only when the log is truncated.
  Index persisted_index_;
  // The last entry given to the state machine: <= commit_index_.
  Index handed_out_;
  // Invariant: <= handed_out_.
  Index last_applied_;
  // The handed out entries that are not applied or not durable yet, by index and size, and the sum
  // of their sizes.
  std::deque<std::pair<Index, size_t>> applying_;
  size_t applying_bytes_ = 0;

  // A write that is not durable yet, and its last entry that is still in the log.
  struct OutstandingWrite {
    WriteNumber number;
    Index last_index;
    // The term of the hard state in this write, if it has one.
    std::optional<Term> hard_state_term;
    base::TimePoint asked_at;
  };
  std::deque<OutstandingWrite> outstanding_writes_;
  WriteNumber last_write_;
  // The time that the last write took, with its wait for earlier ones.
  base::Duration last_sync_{};
  base::Duration round_trip_{};

  // Follower: the time at which the election task runs, unless a leader is heard before.
  base::TimePoint leader_due_;
  // One pause of this process was not counted towards timeouts, so the next one is (OnStoodStill).
  // Reset when a follower hears the leader, and when a leader hears a quorum.
  bool pause_ignored_ = false;
  // The time at which the leader was last heard. For an election timeout after that, votes are
  // refused.
  base::TimePoint leader_heard_at_ = base::TimePoint::min();
  // Follower: a lower bound of the leader's clock minus this node's, and when it was measured.
  base::Duration leader_clock_ahead_{};
  base::TimePoint leader_clock_read_at_ = base::TimePoint::min();
  // After PeerLost: the lost leader, and how many more elections may start after only a short wait.
  NodeId lost_leader_;
  int quick_tries_ = 0;
  // How many elections this node has skipped since it last heard a leader.
  int elections_left_out_ = 0;
  // Follower: the highest index at which this log is known to equal the leader's of this term.
  Index matched_index_;
  // Follower: the commit index that this node must reach before it may vote again, if it abstains.
  // Sent by the leader of this term after it had heard from this boot. See VoteAgainIfComplete.
  Index complete_at_;

  // A snapshot is being installed. Meanwhile the state machine gets no entries.
  bool installing_ = false;
  // Entries from here on are being read from this node's disk, to be applied. 0: none are.
  Index fetching_own_;
  bool state_lost_ = false;
  // The newest digests of this node's state, newest last, to compare with the digest of a quorum.
  std::deque<StateDigest> digests_;
  // The digest at the last applied entry, and when that entry was applied.
  StateDigest applied_digest_;
  base::TimePoint applied_at_;

  // The voters that have granted this node's pre-vote, and when it began. Empty if it has given
  // way. Sets, so that a repeated reply counts once.
  std::set<NodeId> pre_votes_;
  base::TimePoint pre_vote_began_;
  // The votes of this term. They outlast the next pre-vote, because a slow disk answers late.
  std::set<NodeId> votes_;
  // Until then, the candidate that has this node's vote may still win.
  base::TimePoint vote_counts_until_ = base::TimePoint::min();
  // The voters that refused this vote.
  std::set<NodeId> refusals_;

  // Has a value exactly while this node leads.
  std::optional<Leadership> leading_;
};

}  // namespace raft
