// SPDX-License-Identifier: Apache-2.0
//
// election.cc: the election task and the votes.

#include <algorithm>
#include <sstream>

#include "base/canary.h"
#include "glog/logging.h"
#include "raft/core/core.h"

namespace raft {

// Leader due has passed: for a random election timeout this node has neither heard a leader nor
// granted a vote.
void Core::ElectionTask() {
  if (!MayStand()) {
    // The clients of a learner must find out that it has no leader.
    leader_ = kNobody;
    return;
  }
  // Another election would wait for the same disk.
  if (WritesHardState() && !base::Planted("slow-votes-time-out")) {
    leader_ = kNobody;
    leader_due_ = now_ + NextTryIn();
    return;
  }
  // A leader without a state can only replicate its log and then transfer leadership. So this node
  // first skips some elections, to let the other members win.
  constexpr int kElectionsOfOthers = 3;
  const bool gives_way = AvoidsLeadership() && configuration().voters().size() > 1;
  if (elections_left_out_ < (state_lost_ ? kElectionsOfOthers : gives_way ? 1 : 0)) {
    ++elections_left_out_;
    // The others may all avoid leadership too, so a crash must not cost a whole election timeout.
    leader_due_ =
        now_ + (state_lost_ ? RandomElectionTimeout() : options_.heartbeat_interval + NextTryIn());
    return;
  }
  StartPreVote();
}

// Thesis 9.6: asks first whether an election could be won, without increasing the term. So a member
// that was disconnected does not disturb the cluster when it returns.
void Core::StartPreVote() {
  role_ = Role::kPreCandidate;
  leader_ = kNobody;
  leader_due_ = now_ + NextTryIn();
  pre_votes_.clear();
  pre_vote_began_ = now_;
  if (base::Planted("slow-votes-time-out")) votes_.clear();
  Trace("becomes pre-candidate");
  const RequestVote request{true, current_term() + 1, log_.last()};
  for (NodeId voter : configuration().voters()) {
    if (voter != options_.self) Send(voter, request);
  }
  // This node's own pre-vote is not a promise, so it need not be durable.
  CountPreVote(options_.self);
}

// Paper 5.2: increment the term, vote for itself, and request the votes of all others.
void Core::StartElection(bool transfer) {
  role_ = Role::kCandidate;
  leader_ = kNobody;
  EnterTerm(current_term() + 1, options_.self);
  // OnVoteDurable begins this wait again, and OnVoteRefused may shorten it.
  leader_due_ = now_ + RandomElectionTimeout();
  refusals_.clear();
  votes_.clear();
  if (base::Planted("pre-votes-kept")) votes_ = pre_votes_;
  Trace("becomes candidate");
  const RequestVote request{false, current_term(), log_.last(), transfer, round_trip_};
  for (NodeId voter : configuration().voters()) {
    if (voter != options_.self) SendAfterPersist(voter, request);
  }
  // This node's own vote counts when it is durable (OnVoteDurable).
}

bool Core::HasLiveLeader() const {
  if (is_leader()) return true;
  return leader_ != kNobody && now_ < leader_heard_at_ + election_timeout();
}

// Paper 5.4.1: the log with the later last term is more up-to-date. If the terms are equal, the
// longer log is. A log that ends before a committed entry could win only with the votes of disks
// that have gone back (paper 5.4.3).
bool Core::IsUpToDate(LogPosition last_log) const {
  if (base::Planted("log-up-to-date-dropped")) return true;
  return last_log >= log_.last() &&
         std::ranges::all_of(committed_, [&](const auto& one) { return last_log >= one.second; });
}

bool Core::WritesHardState() const {
  return std::ranges::any_of(outstanding_writes_,
                             [](const auto& write) { return write.hard_state_term.has_value(); });
}

// An election on slow disks must end before the next one begins.
bool Core::AwaitsElection(NodeId asker) const {
  if (base::Planted("slow-votes-time-out") || !hard_state_.voted_for) return false;
  return WritesHardState() || (now_ < vote_counts_until_ && asker != hard_state_.voted_for);
}

// The wait for the result begins only now.
void Core::OnVoteDurable() {
  if (leader_ != kNobody || !hard_state_.voted_for || role_ == Role::kPreCandidate) return;
  if (role_ == Role::kFollower && quick_tries_ > 0 && hard_state_.voted_for == lost_leader_) return;
  // The other voters may need as long for their votes, and may have to finish a write first.
  const base::Duration others_write = std::min(last_sync_, kSyncMax) * 3 / 2;
  vote_counts_until_ = now_ + election_timeout() + others_write;
  if (leader_due_ < vote_counts_until_) leader_due_ = now_ + RandomElectionTimeout() + others_write;
  if (role_ == Role::kCandidate) CountVote(options_.self);
}

// Answers whether the vote would be granted. That is not a promise.
void Core::OnPreVote(const Envelope& envelope) {
  const auto& request = std::get<RequestVote>(envelope.message);
  bool granted = !HasLiveLeader() && !hard_state_.abstaining && !AwaitsElection(envelope.from) &&
                 request.for_term > current_term() && IsUpToDate(request.last_log);
  // Members that lose their leader together would split the votes. So the lower one gives way. The
  // rank counts only briefly, because the higher one may reach no quorum.
  if (role_ == Role::kPreCandidate && !pre_votes_.empty() &&
      now_ < pre_vote_began_ + 2 * round_trip_ + options_.heartbeat_interval / 2 &&
      std::pair(log_.last(), envelope.from) > std::pair(request.last_log, options_.self)) {
    granted = false;
    // The sender may have refused this node while it still heard the leader.
    Send(envelope.from, RequestVote{true, current_term() + 1, log_.last()});
  }
  // The sender may have ignored this candidate for the same reason.
  if (!granted && role_ == Role::kCandidate && !votes_.contains(envelope.from) &&
      !refusals_.contains(envelope.from))
    SendAfterPersist(envelope.from,
                     RequestVote{false, current_term(), log_.last(), false, round_trip_});
  if (granted) pre_votes_.clear();
  Send(envelope.from, RequestVoteReply{true, request.for_term, granted, envelope.sent_at});
  // This node may be the only one with all committed entries, so it must not wait for the others.
  if (AvoidsLeadership() && role_ == Role::kFollower && !state_lost_ && !HasLiveLeader() &&
      !hard_state_.abstaining && !IsUpToDate(request.last_log)) {
    elections_left_out_ = 1;
    leader_due_ = std::min(leader_due_, now_ + options_.heartbeat_interval);
  }
}

void Core::OnRequestVote(const Envelope& envelope) {
  const auto& request = std::get<RequestVote>(envelope.message);
  if (request.pre_vote) return OnPreVote(envelope);
  // Paper, figure 2: if votedFor is null or candidateId, and the candidate's log is at least as
  // up-to-date as the receiver's, grant the vote.
  bool free = !hard_state_.voted_for || *hard_state_.voted_for == envelope.from;
  if (base::Planted("votes-for-everybody")) free = true;
  const bool granted =
      free && leader_ == kNobody && !hard_state_.abstaining && IsUpToDate(request.last_log);
  if (granted) {
    // The request of a slow candidate may come after this node has begun the next pre-vote.
    if (role_ == Role::kPreCandidate) BecomeFollower(current_term(), kNobody);
    AdoptRoundTrip(request.round_trip);
    if (!hard_state_.voted_for) {
      hard_state_.voted_for = envelope.from;
      PersistHardState();
      std::ostringstream line;
      line << "votes for n" << envelope.from;
      Trace(line.str());
    }
    leader_due_ = now_ + RandomElectionTimeout();
  }
  SendAfterPersist(envelope.from,
                   RequestVoteReply{false, request.for_term, granted, envelope.sent_at});
}

void Core::OnRequestVoteReply(const Envelope& envelope) {
  const auto& reply = std::get<RequestVoteReply>(envelope.message);
  // Ignore late replies to an earlier request. Otherwise a pre-vote could count as a vote.
  if (reply.for_term != current_term() + (reply.pre_vote ? 1 : 0)) return;
  if (reply.pre_vote) {
    AdoptRoundTrip(RoundTripSince(reply.asked_at));
    if (reply.granted && role_ == Role::kPreCandidate && !pre_votes_.empty())
      CountPreVote(envelope.from);
    return;
  }
  // A former leader of this term has no votes left, so it cannot lead twice.
  if (role_ != Role::kCandidate && !votes_.contains(options_.self)) return;
  // A transfer has no pre-vote. This time includes syncs, but the first heartbeats correct it.
  if (reply.granted && !base::Planted("slow-transfer-not-measured"))
    AdoptRoundTrip(RoundTripSince(reply.asked_at));
  if (reply.granted || base::Planted("refusal-counts-as-vote")) return CountVote(envelope.from);
  OnVoteRefused(envelope.from);
}

// If the remaining voters are too few for this candidate to win, it tries again soon. The crashed
// leader does not count as a remaining voter. The others refuse only if they are candidates too or
// have a longer log.
void Core::OnVoteRefused(NodeId voter) {
  refusals_.insert(voter);
  const bool may_win = configuration().IsQuorum(
      [this](NodeId node) { return node != lost_leader_ && refusals_.count(node) == 0; });
  if (may_win) return;
  vote_counts_until_ = base::TimePoint::min();
  if (quick_tries_ > 0) leader_due_ = std::min(leader_due_, now_ + NextTryIn());
}

bool Core::Elect(const std::set<NodeId>& voters) const {
  // A snapshot arrived during the election. This node cannot lead while it replaces its state.
  return !installing_ && IsUpToDate(log_.last()) &&
         configuration().IsQuorum([&](NodeId node) { return voters.contains(node); });
}

void Core::CountPreVote(NodeId voter) {
  pre_votes_.insert(voter);
  if (Elect(pre_votes_)) StartElection(false);
}

void Core::CountVote(NodeId voter) {
  votes_.insert(voter);
  if (Elect(votes_)) BecomeLeader();
}

// Paper 5.2 and 8: a new leader contacts all peers at once and appends an empty entry. When that
// entry is committed, the leader knows which older entries are committed.
void Core::BecomeLeader() {
  CHECK(hard_state_.voted_for == options_.self);
  vote_counts_until_ = base::TimePoint::min();
  role_ = Role::kLeader;
  leader_ = options_.self;
  quick_tries_ = 0;
  votes_.clear();
  leading_.emplace();
  leading_->heartbeat_due = now_ + options_.heartbeat_interval;
  leading_->quorum_due = now_ + election_timeout();
  leading_->commit_moved_at = now_;
  UpdatePeers();
  Trace("becomes leader");
  if (log_.last().index == Index{} && !options_.bootstrap_command.empty()) {
    AppendOwn(EntryKind::kConfiguration, kNobody, PublishId{}, options_.bootstrap_command);
  }
  AppendOwn(EntryKind::kLeaderStart, kNobody,
            PublishId(options_.random_seed + current_term().value()), "");
  SendAppends();
}

}  // namespace raft
