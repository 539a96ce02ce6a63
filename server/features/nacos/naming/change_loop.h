// SPDX-License-Identifier: Apache-2.0
//
// change_loop.h: a thread that runs jobs, and hears of changed keys from the apply thread.
//
// Threads: Start and Stop from the owner's; the rest from any.

#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/batch_queue.h"
#include "base/named_thread.h"
#include "base/time.h"

namespace nacos {

class ChangeLoop {
 public:
  // All run on the loop's thread.
  struct Hooks {
    // Gets the changed keys or prefixes. An empty list means that everything may have changed.
    std::function<void(const std::vector<std::string>& names)> on_changes;
    // Runs after each batch of jobs. Returns when it must run again at the latest.
    std::function<base::TimePoint()> step;
  };

  explicit ChangeLoop(Hooks hooks) : hooks_(std::move(hooks)) {}
  ~ChangeLoop() { Stop(); }

  void Start(const std::string& name);
  // Runs the jobs that wait, and then the step. The thread repeats this, and tests call it too.
  base::TimePoint Turn();
  // Runs the jobs that wait, and ends the thread.
  void Stop();

  // Returns false after Stop. The memory claims of clients' requests bound the queue.
  bool Post(std::function<void()> job) { return jobs_.TryPush(&job); }

  // Queues names for on_changes. If too many wait, on_changes gets an empty list instead.
  void Tell(std::vector<std::string> names);
  void TellAll();

 private:
  const Hooks hooks_;
  base::BatchQueue<std::function<void()>> jobs_;
  std::atomic<size_t> waiting_bytes_ = 0;
  std::atomic<bool> tells_all_ = false;
  base::NamedThread thread_;
};

}  // namespace nacos
