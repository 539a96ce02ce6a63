// SPDX-License-Identifier: Apache-2.0
//
// reading.cc: linearizable reads: at which index a read may be served (thesis 6.4).

#include "base/canary.h"
#include "glog/logging.h"
#include "raft/core/core.h"

namespace raft {

// Until the leader has committed an entry of its own term, it does not know which older entries are
// committed. Its commit index may then be too low for a linearizable read (thesis 6.4; etcd#12680).
bool Core::CommittedInOwnTerm() const { return log_.TermAt(commit_index_) == current_term(); }

void Core::OnReadRequest(ReadId id) {
  if (is_leader()) {
    leading_->reads.Add({options_.self, id});
    StartReadRoundIfDue();
  } else if (leader_ != kNobody) {
    Send(leader_, ReadIndexRequest{id});
  } else {
    effects_->reads.push_back({id, false, Index{}});
  }
}

void Core::OnReadIndexRequest(const Envelope& envelope) {
  const ReadId id = std::get<ReadIndexRequest>(envelope.message).id;
  if (CommittedInOwnTerm() && RequestConfirmsLeader(envelope)) {
    return Send(envelope.from, ReadIndexReply{id, commit_index_});
  }
  leading_->reads.Add({envelope.from, id});
  StartReadRoundIfDue();
}

// The request shows that its sender was still in this term after the read had begun. If it and this
// leader are a quorum, no newer leader had been elected by then, so a round of heartbeats would
// show nothing new. In a cluster of three members, this saves a round trip.
bool Core::RequestConfirmsLeader(const Envelope& request) {
  if (HearPeer(request) == nullptr) return false;
  if (base::Planted("request-confirms-alone")) return true;
  return configuration().IsQuorum(
      [&](NodeId node) { return node == options_.self || node == request.from; });
}

void Core::OnReadIndexReply(const Envelope& envelope) {
  const auto& reply = std::get<ReadIndexReply>(envelope.message);
  if (base::Planted("commit-from-read-index")) {
    CommitUpTo(std::min(reply.read_index, log_.last().index));
  }
  effects_->reads.push_back({reply.id, true, reply.read_index});
}

void Core::StartReadRoundIfDue() {
  bool may_start = CommittedInOwnTerm();
  if (base::Planted("read-before-own-term")) may_start = true;
  // On a long link, a round costs less than the wait for the last one.
  const auto rounds_max = std::min<size_t>(1 + round_trip_ / std::chrono::milliseconds(2), 64);
  if (leading_->reads.in_flight().size() >= rounds_max || !leading_->reads.has_waiting() ||
      !may_start)
    return;
  leading_->reads.StartRound(commit_index_);
  if (!leading_->progress.empty()) BroadcastHeartbeat(Audience::kVoters);
  FinishReadRoundIfConfirmed();
}

// A quorum has answered this round or a later one, so no newer leader existed when the round began.
void Core::FinishReadRoundIfConfirmed() {
  ReadQueue& reads = leading_->reads;
  const auto confirms = [&](NodeId node) {
    return node == options_.self || base::Planted("read-not-confirmed") ||
           leading_->progress.at(node).confirmed_round >= reads.in_flight().front().number;
  };
  while (!reads.in_flight().empty() && configuration().IsQuorum(confirms)) {
    const ReadQueue::Round round = reads.FinishRound();
    for (const ReadQueue::Read& read : round.reads) AnswerRead(read, round.read_index);
  }
  StartReadRoundIfDue();
}

void Core::AnswerRead(const ReadQueue::Read& read, std::optional<Index> read_index) {
  if (read.from == options_.self) {
    effects_->reads.push_back({read.id, read_index.has_value(), read_index.value_or(Index{})});
  } else if (read_index) {
    Send(read.from, ReadIndexReply{read.id, *read_index});
  }
}

}  // namespace raft
