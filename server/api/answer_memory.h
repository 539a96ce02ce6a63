// SPDX-License-Identifier: Apache-2.0
//
// answer_memory.h: the memory limit for all answers together (--answer-memory-bytes). Small answers
// do not count.
//
// An answer counts from the moment it is read from the store until the client has received it. If
// the memory is full, a large answer waits until other answers have been sent. It is refused if
// that takes too long. So clients that do not read cannot use up the memory of a member.
//
// The limit can be exceeded by one answer to a Range or a Txn, by the answers of writes (a
// write that was applied must be answered), and by the keys of leases that come from the leader.
// Threads: any.

#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "base/time.h"

namespace server {

class AnswerMemory {
 public:
  // `is_free` is true if there may be free memory now, so that the caller should try again. It is
  // false if no memory became free in time.
  using Retry = std::function<void(bool is_free)>;

  AnswerMemory(uint64_t bytes_max, size_t waiting_max)
      : bytes_max_(bytes_max), waiting_max_(waiting_max) {}

  // The memory of one answer. The destructor returns it. Must not outlive the AnswerMemory.
  class Claim {
   public:
    explicit Claim(AnswerMemory* memory) : memory_(memory) {}
    ~Claim() { memory_->GiveBack(bytes_); }
    Claim(const Claim&) = delete;
    Claim& operator=(const Claim&) = delete;

    // Grows the claim to `bytes`. Returns false if the claim is empty and the memory is full. A
    // claim that is not empty always grows, so that an answer can be finished.
    bool Grow(uint64_t bytes);
    // Like Grow, but returns false whenever the memory is full.
    bool GrowWithin(uint64_t bytes);
    // Like Grow, but returns false if the other claims fill the memory. So of the answers that are
    // read at the same time, only one grows beyond the limit.
    bool GrowInTurn(uint64_t bytes);
    // Returns all memory above `bytes`.
    void Shrink(uint64_t bytes);

   private:
    AnswerMemory* const memory_;
    uint64_t bytes_ = 0;
  };

  std::shared_ptr<Claim> NewClaim() { return std::make_shared<Claim>(this); }

  // Calls `retry` once: when another answer returns memory, from EndOverdue, or at once if too many
  // wait.
  void Wait(base::TimePoint until, Retry retry);
  // Must be called if a retried call turns out to need no memory. The next one then tries.
  void PassOn();
  // Ends the waits whose deadline has passed. Must be called several times a second.
  void EndOverdue(base::TimePoint now);

  uint64_t bytes() const;
  // New claims cannot grow.
  bool full() const { return bytes() >= bytes_max_; }

 private:
  struct Waiter {
    base::TimePoint until;
    Retry retry;
  };

  void GiveBack(uint64_t bytes);
  // Removes the waiters that may try again now, and returns them. Requires: mutex_ is held.
  std::vector<Retry> TakeSome(size_t count_max);

  const uint64_t bytes_max_;
  const size_t waiting_max_;
  mutable std::mutex mutex_;
  // Guarded by mutex_.
  uint64_t bytes_ = 0;
  std::deque<Waiter> waiting_;
};

}  // namespace server
