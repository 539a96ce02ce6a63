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
  if (leading_->reads.in_flight() || !leading_->reads.has_waiting() || !may_start) return;
  leading_->reads.StartRound(commit_index_);
  if (!leading_->progress.empty()) BroadcastHeartbeat(Audience::kVoters);
  FinishReadRoundIfConfirmed();
}

// A quorum has answered this round or a later one, so no newer leader existed when the round began.
void Core::FinishReadRoundIfConfirmed() {
  if (!leading_->reads.in_flight()) return;
  bool confirmed = configuration().IsQuorum([this](NodeId node) {
    return node == options_.self ||
           leading_->progress.at(node).confirmed_round >= leading_->reads.round();
  });
  if (base::Planted("read-not-confirmed")) confirmed = true;
  if (!confirmed) return;
  for (const ReadQueue::Read& read : leading_->reads.FinishRound()) AnswerRead(read, true);
  StartReadRoundIfDue();
}

void Core::AnswerRead(const ReadQueue::Read& read, bool granted) {
  if (read.from == options_.self) {
    effects_->reads.push_back({read.id, granted, leading_->reads.read_index()});
  } else if (granted) {
    Send(read.from, ReadIndexReply{read.id, leading_->reads.read_index()});
  }
}

}  // namespace raft
