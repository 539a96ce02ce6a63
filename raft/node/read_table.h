// SPDX-License-Identifier: Apache-2.0
//
// read_table.h: the pending linearizable reads of this node's clients. A read is waiting (not yet
// requested from the leader), asked (requested), or confirmed (waiting for apply).
//
// Reads share requests: those that arrive while a request is pending wait for the next one, as in
// etcd. So the more reads there are, the less each of them costs. If a request is lost or the
// leader changes, it is repeated under a new id until the deadline.
//
// An answer serves all reads that began before its request. So a request that seems to be lost is
// not given up: on a slow link, its answer still comes before that of the repetition.
//
// Threads: the raft thread only.

#pragma once

#include <map>
#include <vector>

#include "base/time.h"
#include "raft/core/effects.h"
#include "raft/node/answer_queue.h"
#include "raft/node/inbox.h"

namespace raft {

class ReadTable {
 public:
  void Add(WaitingRead read) {
    ++size_;
    waiting_.push_back(std::move(read));
  }

  // All reads in the table.
  size_t size() const { return size_; }

  // A request must be made.
  bool has_waiting() const { return !waiting_.empty() || repeats_; }
  // The time of the last request, if that has no answer yet.
  base::TimePoint unanswered_since() const {
    return asked_.empty() ? base::TimePoint::min() : last_asked_at_;
  }

  // All waiting reads are now requested under `id`.
  void Asked(ReadId id, base::TimePoint now);

  // Handles the core's answer to a request: its reads and those of earlier requests are confirmed
  // at an index, or must be requested again.
  void OnGrant(const ReadGrant& grant);

  // The leader or term changed, so earlier requests will not be answered. Repeats them all.
  void AskAllAgain();

  // Asks for another request if the last one was made before `asked_before`.
  void AskStaleAgain(base::TimePoint asked_before);

  // Moves out the callbacks of the reads that may be served at `applied`.
  void TakeReady(Index applied, std::vector<AnswerQueue::Answer>* answers);

  // Moves out the callbacks of the reads whose deadline has passed.
  void TakeExpired(base::TimePoint now, bool leader_known,
                   std::vector<AnswerQueue::Answer>* answers);

  void TakeAll(ReadOutcome outcome, std::vector<AnswerQueue::Answer>* answers);

 private:
  void WaitAgain(std::vector<WaitingRead> reads);
  void Answer(WaitingRead read, ReadOutcome outcome, std::vector<AnswerQueue::Answer>* answers);
  void ExpireFrom(std::vector<WaitingRead>* reads, base::TimePoint now, ReadOutcome outcome,
                  std::vector<AnswerQueue::Answer>* answers);

  size_t size_ = 0;
  std::vector<WaitingRead> waiting_;
  // By the first request that was made for them.
  std::map<ReadId, std::vector<WaitingRead>> asked_;
  ReadId last_id_;
  base::TimePoint last_asked_at_;
  bool repeats_ = false;
  std::multimap<Index, std::vector<WaitingRead>> confirmed_;
};

}  // namespace raft
