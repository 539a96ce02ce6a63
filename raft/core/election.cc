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
  // A leader without a state can only replicate its log and then transfer leadership. So this node
  // first skips some elections, to let the other members win.
  constexpr int kElectionsOfOthers = 3;
  const bool gives_way = options_.avoids_leadership && configuration().voters().size() > 1;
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
  votes_.clear();
  Trace("becomes pre-candidate");
  const RequestVote request{true, current_term() + 1, log_.last()};
  for (NodeId voter : configuration().voters()) {
    if (voter != options_.self) Send(voter, request);
  }
  // This node's own pre-vote is not a promise, so it need not be durable.
  CountVote(options_.self);
}

// The time until this node starts the next election, if it does not win the current one. After the
// connection to the leader broke, this time is short: the other members may notice the loss a
// moment later, and refuse until then.
base::Duration Core::NextTryIn() {
  if (quick_tries_ == 0) return RandomElectionTimeout();
  --quick_tries_;
  return options_.heartbeat_interval / 2 + RandomUpTo(options_.heartbeat_interval);
}

// Paper 5.2: increment the term, vote for itself, and request the votes of all others.
void Core::StartElection(bool transfer) {
  role_ = Role::kCandidate;
  leader_ = kNobody;
  EnterTerm(current_term() + 1, options_.self);
  // A vote needs two disk writes: one here, then one at the voter. So this wait is a whole election
  // timeout. OnVoteRefused may shorten it.
  leader_due_ = now_ + RandomElectionTimeout();
  refusals_.clear();
  if (!base::Planted("pre-votes-kept")) votes_.clear();
  Trace("becomes candidate");
  const RequestVote request{false, current_term(), log_.last(), transfer};
  for (NodeId voter : configuration().voters()) {
    if (voter != options_.self) SendAfterPersist(voter, request);
  }
  // This node's own vote counts when it is durable (OnPersisted).
}

bool Core::HasLiveLeader() const {
  if (is_leader()) return true;
  return leader_ != kNobody && now_ < leader_heard_at_ + options_.election_timeout;
}

// Paper 5.4.1: the log with the later last term is more up-to-date. If the terms are equal, the
// longer log is. A log that ends before a committed entry could win only with the votes of disks
// that have gone back (paper 5.4.3).
bool Core::IsUpToDate(LogPosition last_log) const {
  if (base::Planted("log-up-to-date-dropped")) return true;
  return last_log >= log_.last() &&
         std::ranges::all_of(committed_, [&](const auto& one) { return last_log >= one.second; });
}

void Core::OnRequestVote(const Envelope& envelope) {
  const auto& request = std::get<RequestVote>(envelope.message);
  if (request.pre_vote) {
    // Answers whether the vote would be granted. That is not a promise and changes no state.
    const bool granted = !HasLiveLeader() && !hard_state_.abstaining &&
                         request.for_term > current_term() && IsUpToDate(request.last_log);
    Send(envelope.from, RequestVoteReply{true, request.for_term, granted});
    // This node may be the only one with all committed entries, so it must not wait for the others.
    if (options_.avoids_leadership && role_ == Role::kFollower && !state_lost_ &&
        !HasLiveLeader() && !hard_state_.abstaining && !IsUpToDate(request.last_log)) {
      elections_left_out_ = 1;
      leader_due_ = std::min(leader_due_, now_ + options_.heartbeat_interval);
    }
    return;
  }
  // Paper, figure 2: if votedFor is null or candidateId, and the candidate's log is at least as
  // up-to-date as the receiver's, grant the vote.
  bool free = !hard_state_.voted_for || *hard_state_.voted_for == envelope.from;
  if (base::Planted("votes-for-everybody")) free = true;
  const bool granted = free && leader_ == kNobody && role_ == Role::kFollower &&
                       !hard_state_.abstaining && IsUpToDate(request.last_log);
  if (granted) {
    if (!hard_state_.voted_for) {
      hard_state_.voted_for = envelope.from;
      PersistHardState();
      std::ostringstream line;
      line << "votes for n" << envelope.from;
      Trace(line.str());
    }
    leader_due_ = now_ + RandomElectionTimeout();
  }
  SendAfterPersist(envelope.from, RequestVoteReply{false, request.for_term, granted});
}

void Core::OnRequestVoteReply(const Envelope& envelope) {
  const auto& reply = std::get<RequestVoteReply>(envelope.message);
  // Ignore late replies to an earlier request. Otherwise a pre-vote could count as a vote.
  const bool is_pre_vote = role_ == Role::kPreCandidate;
  const Term asked_for = is_pre_vote ? current_term() + 1 : current_term();
  if (base::Planted("refusal-counts-as-vote")) return CountVote(envelope.from);
  if (reply.pre_vote != is_pre_vote || reply.for_term != asked_for) return;
  if (reply.granted) {
    CountVote(envelope.from);
  } else if (!is_pre_vote) {
    OnVoteRefused(envelope.from);
  }
}

// If the remaining voters are too few for this candidate to win, it tries again soon. The crashed
// leader does not count as a remaining voter. The others refuse only if they are candidates too or
// have a longer log.
void Core::OnVoteRefused(NodeId voter) {
  refusals_.insert(voter);
  const bool may_win = configuration().IsQuorum(
      [this](NodeId node) { return node != lost_leader_ && refusals_.count(node) == 0; });
  if (!may_win && quick_tries_ > 0) leader_due_ = std::min(leader_due_, now_ + NextTryIn());
}

void Core::CountVote(NodeId voter) {
  votes_.insert(voter);
  // A snapshot arrived during the election. This node cannot lead while it replaces its state.
  if (installing_) return;
  const bool elected =
      configuration().IsQuorum([this](NodeId node) { return votes_.count(node) > 0; });
  if (!elected || !IsUpToDate(log_.last())) return;
  if (role_ == Role::kPreCandidate) {
    StartElection(false);
  } else {
    BecomeLeader();
  }
}

// Paper 5.2 and 8: a new leader contacts all peers at once and appends an empty entry. When that
// entry is committed, the leader knows which older entries are committed.
void Core::BecomeLeader() {
  CHECK(role_ == Role::kCandidate);
  role_ = Role::kLeader;
  leader_ = options_.self;
  quick_tries_ = 0;
  votes_.clear();
  leading_.emplace();
  leading_->heartbeat_due = now_ + options_.heartbeat_interval;
  leading_->quorum_due = now_ + options_.election_timeout;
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
