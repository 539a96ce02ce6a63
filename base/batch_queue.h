// SPDX-License-Identifier: Apache-2.0
//
// batch_queue.h: a queue between two threads. The reader takes all items at once.
//
// Each batch needs one lock and at most one wake-up. The queue has no size
// limit, so the callers of Push must have one.
//
// Threads: Push from any thread, TakeNow and Wait from one.

#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>
#include <vector>

#include "base/time.h"

namespace base {

template <typename T>
class BatchQueue {
 public:
  void Push(T item) { TryPush(&item); }

  // False if the queue is closed. *item is then unchanged.
  bool TryPush(T* item) {
    bool wake;
    {
      std::lock_guard lock(mutex_);
      if (closed_) return false;
      wake = items_.empty();
      items_.push_back(std::move(*item));
    }
    if (wake) filled_.notify_one();
    return true;
  }

  // Returns all items, in order. Empty if there are none.
  std::vector<T> TakeNow() {
    std::vector<T> taken;
    std::lock_guard lock(mutex_);
    taken.swap(items_);
    return taken;
  }

  // Returns when the queue has an item or is closed, or when `until` (a SystemClock time) has
  // passed.
  void Wait(TimePoint until = kForever) {
    std::unique_lock lock(mutex_);
    const auto ready = [this] { return closed_ || !items_.empty(); };
    if (until == kForever) {
      filled_.wait(lock, ready);
    } else {
      filled_.wait_until(lock, std::chrono::steady_clock::time_point(until.time_since_epoch()),
                         ready);
    }
  }

  // From now on Wait returns at once. Items in the queue can still be taken.
  void Close() {
    std::lock_guard lock(mutex_);
    closed_ = true;
    filled_.notify_all();
  }

  bool closed() const {
    std::lock_guard lock(mutex_);
    return closed_;
  }

 private:
  mutable std::mutex mutex_;
  std::condition_variable filled_;
  // The fields below are guarded by mutex_.
  std::vector<T> items_;
  bool closed_ = false;
};

}  // namespace base
