// SPDX-License-Identifier: Apache-2.0
//
// log_barrier.h: lets other threads wait for the log.
//
// A committed command may be applied before it is in this member's log. Whatever makes the state
// durable, or reads applied entries from the log, must call Await first. Otherwise a start would
// find a state beyond the log, and take that for a lost log.
//
// Threads: any.

#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace raft {

class LogBarrier {
 public:
  void OnQueued() {
    const std::lock_guard lock(mutex_);
    ++queued_;
  }

  void OnDurable(uint64_t writes) {
    const std::lock_guard lock(mutex_);
    durable_ += writes;
    changed_.notify_all();
  }

  bool is_open() const {
    const std::lock_guard lock(mutex_);
    return durable_ == queued_;
  }

  // Returns when all entries that have been applied so far are durable in the log.
  void Await() const {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this, queued = queued_] { return durable_ >= queued; });
  }

 private:
  mutable std::mutex mutex_;
  mutable std::condition_variable changed_;
  uint64_t queued_ = 0;
  uint64_t durable_ = 0;
};

}  // namespace raft
