// SPDX-License-Identifier: Apache-2.0
//
// thread_pool.h: threads for long work that must not delay other threads.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/job_queue.h"
#include "base/named_thread.h"

namespace base {

class ThreadPool {
 public:
  // At most `jobs_max` jobs wait.
  ThreadPool(const std::string& name, size_t threads, size_t jobs_max);
  // Calls Stop.
  ~ThreadPool();

  // Returns false, and does not run the job, if too many jobs wait or after Stop. Stop still runs
  // all accepted jobs. So a long job must check by itself whether the server stops.
  bool Post(std::function<void()> job) { return jobs_.Post(std::move(job)); }
  // Post as a function, for those who must not know the pool.
  std::function<bool(std::function<void()>)> Poster() {
    return [this](std::function<void()> job) { return Post(std::move(job)); };
  }
  // Returns when all accepted jobs have ended.
  void Stop();

 private:
  JobQueue jobs_;
  std::vector<NamedThread> threads_;
};

}  // namespace base
