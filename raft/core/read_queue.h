// SPDX-License-Identifier: Apache-2.0
//
// read_queue.h: the reads that wait until the leader has confirmed its leadership.
//
// Thesis 6.4: the leader notes its commit index and confirms by a round of heartbeats that it still
// leads. Then the read may be served at that index. Reads that arrive while enough rounds are under
// way wait for the next one and share it. The number of a round is never reused (in
// etcd-io/raft#397 a late answer to an old round confirmed a new one).

#pragma once

#include <deque>
#include <utility>
#include <vector>

#include "raft/core/message.h"
#include "raft/core/types.h"

namespace raft {

class ReadQueue {
 public:
  // The node that requested the read, and the id that this node gave to the read.
  struct Read {
    NodeId from;
    ReadId id;
  };

  struct Round {
    ReadRound number;
    Index read_index;
    std::vector<Read> reads;
  };

  void Add(Read read) { waiting_.push_back(read); }
  bool has_waiting() const { return !waiting_.empty(); }
  // Oldest first.
  const std::deque<Round>& in_flight() const { return in_flight_; }
  // The newest round.
  ReadRound round() const { return round_; }

  // Starts a round for all waiting reads, at `commit_index`.
  void StartRound(Index commit_index) {
    in_flight_.push_back({++round_, commit_index, std::exchange(waiting_, {})});
  }

  // Returns the oldest round, which is now confirmed.
  Round FinishRound() {
    Round round = std::move(in_flight_.front());
    in_flight_.pop_front();
    return round;
  }

  // Leadership is lost: returns all reads, none of them confirmed. Round numbers start again at 1,
  // because the next rounds belong to another term.
  std::vector<Read> Abandon() {
    std::vector<Read> reads;
    for (const Round& round : in_flight_)
      reads.insert(reads.end(), round.reads.begin(), round.reads.end());
    reads.insert(reads.end(), waiting_.begin(), waiting_.end());
    *this = ReadQueue();
    return reads;
  }

 private:
  std::vector<Read> waiting_;
  std::deque<Round> in_flight_;
  ReadRound round_;
};

}  // namespace raft
