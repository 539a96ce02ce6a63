// SPDX-License-Identifier: Apache-2.0
//
// message.h: the messages between members.
//
// Every message is in an Envelope with its sender's current term, so that the rule "if a term is
// larger, adopt it" (paper 5.1) is coded once, in Core::Receive.

#pragma once

#include <string>
#include <variant>
#include <vector>

#include "base/time.h"
#include "raft/core/types.h"

namespace raft {

// Identifies one read request of one node. Like a PublishId, it is never reused.
using ReadId = base::StrongNumber<struct ReadIdTag>;
// The number of a round of heartbeats that confirms leadership. Each leader counts them from 1 in
// its term and never reuses one.
using ReadRound = base::StrongNumber<struct ReadRoundTag>;

// The free space on a member's disk (disk_room.cc).
enum class DiskRoom : uint8_t { kEnough, kLow, kFull };

// A write on its way to the leader: a command or a change of the configuration.
struct Proposal {
  PublishId id;
  std::string command;
  EntryKind kind = EntryKind::kCommand;
  // For configurations: the index of the configuration from which this one was computed.
  Index based_on;
  // The leader does not append the proposal after this time: the client has given up and may have
  // sent the same write again. The time is on this node's clock; in a PublishForward it is on the
  // leader's clock.
  base::TimePoint deadline = base::kForever;
};

// The reason why a publish was refused. A refused publish is certainly in no log.
enum class RefusalReason : uint8_t {
  kNoLeader,              // this node knows no leader
  kNotLeader,             // the receiver does not lead in that term
  kTooMany,               // too many bytes or entries are pending
  kConfigurationChanged,  // based on an old configuration, or the last change is not finished
  kLearnerNotReady,       // the learner to be promoted is too far behind
  kBadConfiguration       // differs from the newest by more than one voter, or is invalid
};
const char* RefusalText(RefusalReason reason);

// RequestVote RPC (paper, figure 2), and the pre-vote, which asks whether a vote would be granted
// (thesis 9.6).
struct RequestVote {
  bool pre_vote = false;
  // The term of the requested vote: the envelope's, or the next one in a pre-vote.
  Term for_term;
  LogPosition last_log;
  // The leader itself asked the sender to stand for election (thesis 3.10). So the receiver grants
  // the vote even if it hears the leader.
  bool transfer = false;
  // As the candidate has measured it. The voter waits accordingly.
  base::Duration round_trip{};
};

struct RequestVoteReply {
  bool pre_vote = false;
  Term for_term;
  bool granted = false;
  // Envelope::sent_at of the request.
  base::TimePoint asked_at{};
};

// AppendEntries RPC (paper, figure 2). Without entries it asks whether the logs agree at prev_log,
// and carries the commit index.
struct AppendEntries {
  LogPosition prev_log;
  Index leader_commit;
  std::vector<EntryRef> entries;
};

struct AppendEntriesReply {
  bool success = false;
  // On success: the follower's log is durable up to here and equals the leader's.
  Index match_index;
  // On rejection: the prev_log.index that was rejected. The leader uses it to recognise late
  // replies.
  Index rejected_index;
  // On rejection: the last position in the follower's log that can agree with the leader's. So the
  // leader skips many entries at once (paper 5.3).
  LogPosition conflict;
};

// Announces the leader and prevents elections. It proves nothing about the follower's log.
struct Heartbeat {
  Index leader_commit;
  // The current confirmation round. A reply confirms this round and all older ones.
  ReadRound round;
  // The newest digest on which a quorum agrees. A member with another digest at that index has a
  // wrong state.
  StateDigest agreed;
  // The newest boot of the receiver from which the leader has received a message. Acknowledgements
  // of earlier boots no longer count.
  Boot heard_boot;
  // The last entry that the receiver has acknowledged to this leader, and in which boot. If the
  // receiver's log lacks it, its disk has lost acknowledged data.
  LogPosition acknowledged;
  Boot acknowledged_in;
  // To the receiver or to a quorum, whichever is longer.
  base::Duration round_trip{};
  // The disk of the receiver stalls, but the other voters are no working quorum.
  bool needs_receiver = false;
  // The other voters are a quorum that has room on its disks.
  bool spares_receiver = false;
};

struct HeartbeatReply {
  ReadRound round;
  // The newest digest of this member's state.
  StateDigest digest;
  // This member has lost its state and needs a snapshot from the leader.
  bool needs_snapshot = false;
  // This member should get leadership only if no other can.
  bool avoids_leadership = false;
  // Envelope::sent_at of the heartbeat.
  base::TimePoint asked_at{};
  // What this member's last write took, or what its present one has taken if that is more.
  base::Duration sync{};
  DiskRoom room = DiskRoom::kEnough;
};

// Publishes of a follower's clients, for the leader of the envelope's term. No other leader may
// accept them.
struct PublishForward {
  std::vector<Proposal> proposals;
};

// The leader refused these publishes. They are certainly in no log.
struct PublishRefusal {
  RefusalReason reason = RefusalReason::kNotLeader;
  std::vector<PublishId> ids;
};

// A follower asks the leader for a read index (thesis 6.4).
struct ReadIndexRequest {
  ReadId id;
};

struct ReadIndexReply {
  ReadId id;
  Index read_index;
};

// The leader asks the receiver to stand for election at once (thesis 3.10).
struct TimeoutNow {};

using Message = std::variant<RequestVote, RequestVoteReply, AppendEntries, AppendEntriesReply,
                             Heartbeat, HeartbeatReply, PublishForward, PublishRefusal,
                             ReadIndexRequest, ReadIndexReply, TimeoutNow>;

const char* MessageName(const Message& message);

struct Envelope {
  NodeId from;
  NodeId to;
  // The sender's current term.
  Term term;
  // The sender's boot number. What a peer acknowledged in an earlier boot may be lost.
  Boot boot;
  Message message;
  // The sender's clock when it made the message.
  base::TimePoint sent_at;
};

// One line for traces and golden transcripts, such as "AppendEntries{prev=1/3 n=2 commit=3}".
std::string Describe(const Message& message);

}  // namespace raft
