// SPDX-License-Identifier: Apache-2.0

#include "raft/core/core.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "base/canary.h"
#include "glog/logging.h"

namespace raft {

Core::Core(CoreOptions options, CoreStart start, base::TimePoint now)
    : options_(std::move(options)),
      random_(options_.random_seed),
      now_(now),
      hard_state_(start.hard_state),
      log_(std::move(start.log)),
      configurations_(std::move(start.configurations)),
      // All entries up to the base are committed, because only committed entries are released.
      commit_index_(std::max(start.applied, log_.base().index)),
      persisted_index_(log_.last().index),
      handed_out_(commit_index_),
      last_applied_(commit_index_),
      state_lost_(start.state_lost) {
  CHECK(options_.self != kNobody);
  if (configurations_.empty()) configurations_.push_back({Index{}, options_.configuration});
  if (start.digest.index != Index{}) digests_.push_back(start.digest);
  if (!state_lost_) CHECK_GE(start.applied, log_.base().index);
  CHECK_LE(start.applied, log_.last().index);
  // A term is made durable before its first entry is written. So current_term is never lower than
  // the term of the last entry.
  CHECK_LE(log_.last().term, hard_state_.current_term);
  leader_due_ = now + RandomElectionTimeout();
  // The only voter need not wait for a leader.
  if (configuration().voters() == std::vector<NodeId>{options_.self}) leader_due_ = now;
}

void Core::Step(base::TimePoint now, Event event, Effects* effects) {
  now_ = std::max(now, now_);
  effects_ = effects;
  struct Stepper {
    Core* core;
    void operator()(const Tick&) { core->OnTick(); }
    void operator()(Envelope& event) { core->Receive(std::move(event)); }
    void operator()(Publish& event) { core->OnPublish(std::move(event)); }
    void operator()(const Persisted& event) { core->OnPersisted(event.write); }
    void operator()(const Applied& event) { core->OnApplied(event); }
    void operator()(const ReadRequest& event) { core->OnReadRequest(event.id); }
    void operator()(Fetched& event) { core->OnFetched(std::move(event)); }
    void operator()(const TransferLeadership& event) { core->OnTransferLeadership(event.to); }
    void operator()(const PeerLost& event) { core->OnPeerLost(event.peer); }
    void operator()(const HasCommitted& event) { core->committed_[event.node] = event.position; }
    void operator()(const SnapshotArrived& event) { core->OnSnapshotArrived(event); }
    void operator()(const SnapshotInstalled& event) { core->OnSnapshotInstalled(event); }
    void operator()(const SnapshotSent& event) { core->OnSnapshotSent(event); }
    void operator()(const StateFlushed& event) { core->OnStateFlushed(event); }
    void operator()(const LogReleased& event) { core->OnLogReleased(event.base); }
    void operator()(const StateLost&) { core->OnStateLost(); }
    void operator()(const DiskChecked& event) { core->OnDiskChecked(event.room); }
    void operator()(const StoodStill& event) { core->OnStoodStill(event.length); }
  };
  std::visit(Stepper{this}, event);
  if (is_leader() && !leading_->waiting.empty()) AppendWaiting({});
  UpdateBehind();
  effects_ = nullptr;
}

void Core::OnTick() {
  if (is_leader()) {
    HeartbeatTask();
  } else if (now_ >= leader_due_) {
    ElectionTask();
  }
}

// This process was paused for `length`. During the pause it could neither receive messages nor
// write. So the pause does not count towards timeouts. Otherwise a machine that is often paused
// would start an election after each pause.
void Core::OnStoodStill(base::Duration length) {
  for (OutstandingWrite& write : outstanding_writes_) write.asked_at += length;
  if (is_leader()) leading_->commit_moved_at += length;
  // Only one pause is ignored until the leader, or a quorum, is heard again. Otherwise a process
  // that is always late, for lack of CPU time, would wait for ever.
  if (std::exchange(pause_ignored_, true)) return;
  if (is_leader()) {
    leading_->quorum_due = now_ + election_timeout();
  } else if (leader_ != kNobody && leader_heard_at_ != base::TimePoint::min()) {
    leader_heard_at_ += length;
    const base::Duration moment = election_timeout() / 2;
    leader_due_ = std::max(leader_due_, now_ + moment + RandomUpTo(moment));
  }
}

base::TimePoint Core::next_due() const {
  if (is_leader()) return std::min(leading_->heartbeat_due, leading_->quorum_due);
  return MayStand() || leader_ != kNobody ? leader_due_ : base::kForever;
}

void Core::Receive(Envelope envelope) {
  // Thesis 4.1: the sender need not be in this node's configuration, which may not have the newest
  // member yet. The transport has checked the sender's identity.
  if (envelope.to != options_.self || envelope.from == options_.self) return;

  if (envelope.term > current_term()) {
    // The last messages of a dead leader may arrive after its first connection has broken.
    if (leader_ != kNobody && leader_ == lost_leader_ &&
        now_ < pre_vote_began_ + options_.heartbeat_interval + 2 * round_trip_)
      OnPeerLost(leader_);
    // Thesis 4.2.3: a server that hears a live leader ignores vote requests of later terms. The
    // exception is a candidate that the leader asked to stand for election.
    const auto* vote = std::get_if<RequestVote>(&envelope.message);
    if (vote != nullptr && !vote->transfer && HasLiveLeader()) return;
    // Paper 5.1: if a message's term is larger, adopt it and become a follower.
    BecomeFollower(envelope.term, kNobody);
  }
  // Disks that have gone back elect a second leader for a term. Its first heartbeats can come
  // before the transport sees the fork.
  const bool is_second_leader = std::holds_alternative<Heartbeat>(envelope.message) &&
                                leader_ != kNobody && leader_ == lost_leader_ &&
                                leader_ != envelope.from;
  if (envelope.term < current_term()) {
    ReceiveFromOlderTerm(envelope);
  } else if (!is_second_leader) {
    Dispatch(std::move(envelope));
  }
}

// Paper 5.1: a request with a stale term is rejected. The reply carries the newer term, so an old
// leader or candidate steps down. That includes a candidate that could not win a pre-vote against
// this node (etcd-io/raft's "free stuck candidate").
void Core::ReceiveFromOlderTerm(const Envelope& envelope) {
  if (const auto* vote = std::get_if<RequestVote>(&envelope.message)) {
    SendAfterPersist(envelope.from, RequestVoteReply{vote->pre_vote, vote->for_term, false});
  } else if (std::holds_alternative<AppendEntries>(envelope.message) ||
             std::holds_alternative<Heartbeat>(envelope.message)) {
    SendAfterPersist(envelope.from, HeartbeatReply{});
  }
}

// One row for each message, one column for each role. Messages that a role does not use are ignored
// explicitly.
void Core::Dispatch(Envelope envelope) {
  using Handler = void (Core::*)(const Envelope&);
  static constexpr Handler kIgnore = &Core::Ignore;
  static constexpr Handler kTable[][4] = {
      // follower, pre-candidate, candidate, leader
      {&Core::OnRequestVote, &Core::OnRequestVote, &Core::OnRequestVote, &Core::OnRequestVote},
      {kIgnore, &Core::OnRequestVoteReply, &Core::OnRequestVoteReply, kIgnore},
      {&Core::OnAppendEntries, &Core::OnAppendEntries, &Core::OnAppendEntries, kIgnore},
      {kIgnore, kIgnore, kIgnore, &Core::OnAppendEntriesReply},
      {&Core::OnHeartbeat, &Core::OnHeartbeat, &Core::OnHeartbeat, kIgnore},
      {kIgnore, kIgnore, kIgnore, &Core::OnHeartbeatReply},
      {&Core::OnPublishForward, &Core::OnPublishForward, &Core::OnPublishForward,
       &Core::OnPublishForward},
      {&Core::OnPublishRefusal, &Core::OnPublishRefusal, &Core::OnPublishRefusal,
       &Core::OnPublishRefusal},
      {kIgnore, kIgnore, kIgnore, &Core::OnReadIndexRequest},
      {&Core::OnReadIndexReply, kIgnore, kIgnore, kIgnore},
      {&Core::OnTimeoutNow, kIgnore, kIgnore, kIgnore},
  };
  static_assert(std::size(kTable) == std::variant_size_v<Message>);

  const Handler handler = kTable[envelope.message.index()][static_cast<size_t>(role_)];
  (this->*handler)(envelope);
}

// Enters `term` as a follower. The vote is cleared only if the term changes. Otherwise a node that
// steps down within a term could vote twice in it (microsoft/CCF#8094).
void Core::BecomeFollower(Term term, NodeId leader) {
  CHECK_GE(term, current_term());
  const bool changes = role_ != Role::kFollower || term != current_term();
  if (is_leader()) {
    for (const ReadQueue::Read& read : leading_->reads.Abandon()) AnswerRead(read, std::nullopt);
    leading_.reset();
  }
  if (term > current_term()) {
    EnterTerm(term, std::nullopt);
    leader_heard_at_ = base::TimePoint::min();
  }
  if (base::Planted("vote-erased-on-step-down")) hard_state_.voted_for.reset();
  role_ = Role::kFollower;
  leader_ = leader;
  votes_.clear();
  // If the last leader has probably crashed, this node waits only a short time, because the
  // candidate that raised the term may not win.
  leader_due_ = now_ + NextTryIn();
  if (changes) Trace("becomes follower");
}

// Paper, figure 2: in a new term this node has not voted, or has voted for itself.
void Core::EnterTerm(Term term, std::optional<NodeId> voted_for) {
  hard_state_.current_term = term;
  hard_state_.voted_for = voted_for;
  PersistHardState();
  vote_counts_until_ = base::TimePoint::min();
  matched_index_ = Index{};
  complete_at_ = Index{};
}

// Handles a valid message from the leader of this term. Paper 5.2: a candidate returns to follower.
// Leader due is set again.
void Core::HearLeader(const Envelope& envelope) {
  const NodeId leader = envelope.from;
  CHECK(!is_leader());
  // Paper 5.2, election safety: a term has at most one leader.
  if (leader_ != kNobody) CHECK_EQ(leader_, leader);
  // Each leader has its own clock. This comes first, because BecomeFollower sets leader_.
  if (leader_ != leader) leader_clock_read_at_ = base::TimePoint::min();
  if (role_ != Role::kFollower) {
    BecomeFollower(current_term(), leader);
  }
  leader_ = leader;
  quick_tries_ = 0;
  elections_left_out_ = 0;
  vote_counts_until_ = base::TimePoint::min();
  leader_heard_at_ = now_;
  pause_ignored_ = false;
  leader_due_ = now_ + RandomElectionTimeout();
  ReadLeaderClock(envelope);
}

// Estimates the leader's clock. `sent_at` is the time that it showed when it sent the message, so
// now it shows at least that. The fastest message of the last election timeout gives the best
// bound. Older bounds are dropped, because the clock of a machine that was paused may have lost
// time.
void Core::ReadLeaderClock(const Envelope& envelope) {
  const base::Duration ahead = envelope.sent_at - now_;
  // Heartbeats come first, because entries may have waited for seconds on a thin link.
  const base::Duration lifetime =
      options_.election_timeout / (std::holds_alternative<Heartbeat>(envelope.message) ? 2 : 1);
  const bool is_old =
      leader_clock_read_at_ == base::TimePoint::min() || leader_clock_read_at_ + lifetime <= now_;
  if (!is_old && ahead <= leader_clock_ahead_) return;
  leader_clock_ahead_ = ahead;
  leader_clock_read_at_ = now_;
}

void Core::Trace(const std::string& line) {
  if (!trace_) return;
  std::ostringstream out;
  out << "n" << options_.self << " t" << current_term() << " " << line;
  trace_(out.str());
}

void Core::Send(NodeId to, Message message) {
  effects_->send_now.push_back(
      {options_.self, to, current_term(), options_.boot, std::move(message), now_});
}

void Core::SendAfterPersist(NodeId to, Message message) {
  if (base::Planted("ack-before-fsync") && std::holds_alternative<AppendEntriesReply>(message)) {
    return Send(to, std::move(message));
  }
  effects_->send_after_persist.push_back(
      {options_.self, to, current_term(), options_.boot, std::move(message), now_});
}

}  // namespace raft
