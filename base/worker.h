// SPDX-License-Identifier: Apache-2.0
//
// worker.h: a thread that pauses between pieces of work, and whose pause Stop interrupts.
//
// Threads: Stop and StopsWithin from any; the rest from the owner's.

#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "base/named_thread.h"
#include "base/time.h"

namespace base {

class Worker {
 public:
  // Returns the pause before the next step, or nothing after the last one.
  using Step = std::function<std::optional<Duration>()>;

  ~Worker();

  // Runs `run` once. It must return soon after StopsWithin has returned true.
  void Start(const std::string& name, std::function<void()> run) {
    thread_.Start(name, std::move(run));
  }
  // In place of Start: runs steps until Stop.
  void Repeat(const std::string& name, Step step);

  // Waits for `pause` or for Stop. Returns true after Stop.
  bool StopsWithin(Duration pause);
  // Does not wait, because the current step may wait for something that stops later.
  void Stop();
  void Join() { thread_.Join(); }

 private:
  std::mutex mutex_;
  std::condition_variable stop_asked_;
  bool stopping_ = false;
  NamedThread thread_;
};

}  // namespace base
