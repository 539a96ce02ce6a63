// SPDX-License-Identifier: Apache-2.0
//
// thread_pool.h: threads for long work that must not delay other threads. A thread starts when a
// job needs it, and ends after a time without jobs. So a feature that nobody uses has no thread.
//
// Threads: any.

#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/named_thread.h"
#include "base/time.h"

namespace base {

class ThreadPool {
 public:
  // At most `threads` jobs run, and at most `jobs_max` jobs wait.
  ThreadPool(std::string name, size_t threads, size_t jobs_max,
             Duration idle_max = std::chrono::seconds(10));
  // Calls Stop.
  ~ThreadPool();

  // Returns false, and does not run the job, if too many jobs wait, if the system gives the pool no
  // thread, or after Stop. Stop still runs all accepted jobs. So a long job must check by itself
  // whether the server stops.
  bool Post(std::function<void()> job) { return PostBelow(jobs_max_, std::move(job)); }
  // Like Post, however many jobs wait.
  bool PostAlways(std::function<void()> job) { return PostBelow(SIZE_MAX, std::move(job)); }
  // Post as a function, for those who must not know the pool.
  std::function<bool(std::function<void()>)> Poster() {
    return [this](std::function<void()> job) { return Post(std::move(job)); };
  }
  // Returns when all accepted jobs have ended.
  void Stop();

 private:
  struct Slot {
    NamedThread thread;
    bool runs = false;
  };

  bool PostBelow(size_t jobs_max, std::function<void()> job);
  void StartThread();
  void Run(Slot* slot);

  const std::string name_;
  const size_t jobs_max_;
  const Duration idle_max_;
  std::mutex mutex_;
  std::condition_variable changed_;
  // The rest is guarded by mutex_.
  std::vector<Slot> slots_;
  std::deque<std::function<void()>> jobs_;
  // The threads that are in no job.
  size_t idle_ = 0;
  bool stopping_ = false;
};

}  // namespace base
