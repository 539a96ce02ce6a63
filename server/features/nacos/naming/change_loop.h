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
    // Without names, everything may have changed.
    std::function<void(const std::vector<std::string>& names)> on_changes;
    // Runs after each batch of jobs. Returns when it must run again at the latest.
    std::function<base::TimePoint()> step;
  };

  explicit ChangeLoop(Hooks hooks) : hooks_(std::move(hooks)) {}
  ~ChangeLoop() { Stop(); }

  void Start(const std::string& name);
  // Runs the jobs that wait, and then the step. The thread repeats this, or a test in its place.
  base::TimePoint Turn();
  // Runs the jobs that wait, and ends the thread.
  void Stop();

  // False after Stop. The claims of their requests bound the jobs of clients.
  bool Post(std::function<void()> job) { return jobs_.TryPush(&job); }

  // If too many names wait, the hook gets none instead.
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
