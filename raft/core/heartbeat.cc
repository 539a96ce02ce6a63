// SPDX-License-Identifier: Apache-2.0
//
// heartbeat.cc: the heartbeat task, heartbeat replies, and check-quorum.

#include <algorithm>

#include "base/canary.h"
#include "raft/core/core.h"

namespace raft {

void Core::HeartbeatTask() {
  RecordDigestIfIdle();
  MeasureQuorum(leading_->progress);
  // For the time between a hand-over and the successor's first heartbeat.
  leader_spares_this_ = CanSpare(options_.self);
  if (now_ >= leading_->quorum_due) CheckQuorum();
  if (is_leader()) TransferTask();
  if (is_leader() && !base::Planted("avoider-keeps-leading")) HandOverIfAvoiding();
  if (is_leader() && now_ >= leading_->heartbeat_due) BroadcastHeartbeat(Audience::kAll);
}

// A heartbeat also asks the peer to confirm the current read round, which only voters can.
void Core::BroadcastHeartbeat(Audience audience) {
  if (audience == Audience::kAll || configuration().learners().empty()) {
    leading_->heartbeat_due = now_ + options_.heartbeat_interval;
  }
  for (const auto& [peer, progress] : leading_->progress) {
    if (audience == Audience::kVoters && configuration().IsLearner(peer)) continue;
    Send(peer,
         Heartbeat{commit_index_, leading_->reads.round(), leading_->agreed_digest, progress.boot,
                   progress.acknowledged, progress.acknowledged_in,
                   std::max(progress.round_trip, round_trip_), NeedsStalled(peer), CanSpare(peer)});
  }
}

// Thesis 6.2: a leader steps down if an election timeout elapses without a successful round of
// heartbeats to a majority, so that clients try another server. Any message of a peer in this
// term counts as an answer. The check runs with every heartbeat. If it ran once per election
// timeout, the leader could need two of them to step down. The peers that this leader does not hear
// may still receive its messages. So the leader asks the silent peer with the longest log to stand
// for election at once.
void Core::CheckQuorum() {
  const bool heard = configuration().IsQuorum([this](NodeId node) {
    if (node == options_.self) return true;
    return leading_->progress.at(node).last_heard > now_ - election_timeout();
  });
  // An answer may have waited in a socket while this process was paused.
  const bool is_fresh = configuration().IsQuorum([this](NodeId node) {
    return node == options_.self || progress().at(node).asked_at > now_ - election_timeout() / 2;
  });
  if (is_fresh) leading_->unrivalled_until = now_ + election_timeout() / 2;
  if (heard) {
    // With the next heartbeat, so that an idle leader wakes once for both.
    const base::TimePoint heartbeat_due = leading_->heartbeat_due;
    leading_->quorum_due =
        heartbeat_due > now_ ? heartbeat_due : now_ + options_.heartbeat_interval;
    pause_ignored_ = false;
    return;
  }
  Trace("hears no quorum");
  const NodeId successor = BestSuccessor(false);
  if (successor != kNobody) Send(successor, TimeoutNow{});
  BecomeFollower(current_term(), kNobody);
}

void Core::OnHeartbeat(const Envelope& envelope) {
  const auto& heartbeat = std::get<Heartbeat>(envelope.message);
  AdoptRoundTrip(heartbeat.round_trip);
  HearLeader(envelope);
  leader_needs_this_ = heartbeat.needs_receiver;
  leader_spares_this_ = heartbeat.spares_receiver;
  if (!catch_up_to_) catch_up_to_ = heartbeat.leader_commit;
  heard_commit_ = std::max(heard_commit_, heartbeat.leader_commit);
  // The leader's commit index applies to this log only up to the index at which the two logs are
  // known to agree (scylladb/scylladb#9965).
  Index proven = matched_index_;
  if (base::Planted("commit-from-heartbeat")) proven = log_.last().index;
  CheckAcknowledged(heartbeat);
  CommitUpTo(std::min(heartbeat.leader_commit, proven));
  VoteAgainIfComplete();
  RecordDigestIfIdle();
  CompareWithAgreed(heartbeat.agreed);
  const StateDigest digest = digests_.empty() ? StateDigest{} : digests_.back();
  Send(envelope.from, HeartbeatReply{heartbeat.round, digest, state_lost_ && !installing_,
                                     AvoidsLeadership() || hard_state_.abstaining, envelope.sent_at,
                                     SyncTimeOf(options_.self), room_});
}

void Core::OnHeartbeatReply(const Envelope& envelope) {
  const auto& reply = std::get<HeartbeatReply>(envelope.message);
  Progress* const heard = HearPeer(envelope);
  if (heard == nullptr) return;
  Progress& progress = *heard;
  progress.confirmed_round = std::max(progress.confirmed_round, reply.round);
  const base::Duration trip = RoundTripSince(reply.asked_at);
  progress.round_trip = std::min(trip, std::exchange(progress.last_round_trip, trip));
  if (reply.asked_at != base::TimePoint()) progress.asked_at = reply.asked_at;
  progress.sync = reply.sync;
  progress.room = reply.room;
  progress.has_state = !reply.needs_snapshot;
  progress.avoids_leadership = reply.avoids_leadership;
  if (base::Planted("any-answer-confirms")) progress.confirmed_round = leading_->reads.round();
  FinishReadRoundIfConfirmed();
  if (reply.digest.index != Index{}) NoteDigest(envelope.from, reply.digest);
  const bool wants_state = reply.needs_snapshot || progress.state == Progress::State::kSnapshot;
  if (wants_state) RequestSnapshot(envelope.from, &progress);
  // The peer answers but its log does not advance: a message may have been lost. Its answer to a
  // probe shows from where to send again.
  if (base::Planted("lost-append-not-sent-again")) return;
  if (progress.state != Progress::State::kSnapshot && progress.match_index < log_.last().index &&
      now_ >= progress.last_advance + options_.heartbeat_interval) {
    progress.last_advance = now_;
    progress.probe_sent = false;
    if (progress.state == Progress::State::kProbe) {
      SendAppends(envelope.from, &progress);
    } else {
      SendPosition(envelope.from, &progress);
    }
  }
}

}  // namespace raft
