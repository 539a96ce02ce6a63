// SPDX-License-Identifier: Apache-2.0
//
// progress.h: a leader's record of one peer: which entries the peer has, and what was sent to it.

#pragma once

#include <cstddef>
#include <deque>
#include <optional>

#include "base/time.h"
#include "raft/core/message.h"
#include "raft/core/types.h"

namespace raft {

struct Progress {
  // kProbe: the leader does not know where the logs agree; it sends one message at a time.
  // kReplicate: messages are pipelined, up to the limits of the window.
  // kSnapshot: the log no longer has what the peer needs; nothing is sent until it has a snapshot.
  enum class State { kProbe, kReplicate, kSnapshot };

  // A message with entries that is not answered yet.
  struct InFlight {
    Index last_index;
    size_t bytes = 0;
  };

  // The boot of the peer that this record is about. 0: the peer has not answered yet.
  Boot boot;

  State state = State::kProbe;
  // Paper, figure 2. match_index never falls within a term and a boot of the peer. Invariant:
  // match_index < next_index.
  Index match_index;
  Index next_index{1};
  // The highest match_index of all boots of the peer in this term, and the boot that reached it.
  LogPosition acknowledged;
  Boot acknowledged_in;

  // kProbe: a probe was sent. It is repeated when the peer's next heartbeat reply arrives.
  bool probe_sent = false;
  // Entries from here on are being read from disk. 0: none are.
  Index fetching;
  // kReplicate: the unanswered messages, oldest first, and their total size.
  std::deque<InFlight> in_flight;
  size_t in_flight_bytes = 0;
  // The last commit index that was sent to this peer.
  Index commit_sent;

  // A snapshot is being sent to this peer. The log after `snapshot_floor` is kept for it.
  bool snapshot_under_way = false;
  Index snapshot_floor;
  // After the snapshot was sent, the log is kept until the peer has the entries up to here.
  // Otherwise the peer could need another snapshot before it has caught up.
  Index keep_until;
  // The next snapshot is not sent before this time.
  base::TimePoint snapshot_due = base::TimePoint::min();

  // The time at which match_index last rose. If it does not rise, the leader sends a probe, and
  // sets this to the time of the probe.
  base::TimePoint last_advance = base::TimePoint::min();

  // The time of the peer's last answer in this term. Used for check-quorum.
  base::TimePoint last_heard = base::TimePoint::min();
  // The shorter of the last two round trips, so that one late answer changes no timer.
  base::Duration round_trip{};
  base::Duration last_round_trip{};
  // See HeartbeatReply.
  base::Duration sync{};
  DiskRoom room = DiskRoom::kEnough;
  base::TimePoint asked_at = base::TimePoint::min();
  // The highest confirmation round that this peer answered.
  ReadRound confirmed_round;
  // True if the peer has a state. Empty until it has answered a heartbeat.
  std::optional<bool> has_state;
  bool avoids_leadership = false;
  // The last publish that was accepted from this peer in this term. With it, the leader recognises
  // messages that the network delivers twice or late.
  PublishId last_publish;

  void BecomeProbe() {
    state = State::kProbe;
    next_index = match_index + 1;
    probe_sent = false;
    fetching = Index{};
    in_flight.clear();
    in_flight_bytes = 0;
  }

  // The peer has restarted. A damaged disk may have lost what it had acknowledged.
  void BeginBoot(Boot new_boot) {
    boot = new_boot;
    match_index = Index{};
    confirmed_round = ReadRound{};
    commit_sent = Index{};
    const Index next = next_index;
    BecomeProbe();
    next_index = next;
  }

  void BecomeSnapshot() {
    BecomeProbe();
    state = State::kSnapshot;
  }

  void BecomeReplicate() {
    BecomeProbe();
    state = State::kReplicate;
  }

  void Sent(Index last_index, size_t bytes) {
    in_flight.push_back({last_index, bytes});
    in_flight_bytes += bytes;
  }

  // The peer has all entries up to `match`, so the messages up to there are answered.
  void Acknowledged(Index match) {
    while (!in_flight.empty() && in_flight.front().last_index <= match) {
      in_flight_bytes -= in_flight.front().bytes;
      in_flight.pop_front();
    }
  }
};

}  // namespace raft
