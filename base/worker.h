// SPDX-License-Identifier: Apache-2.0
//
// worker.h: a thread that pauses between pieces of work, and whose pause Stop interrupts.
//
// A worker can rest while its member is idle. The owner then calls KeepAwake whenever there may be
// new work.
//
// Threads: KeepAwake, Wake, Stop and StopsWithin from any; the rest from the owner's.

#pragma once

#include <atomic>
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

  // As `rest`: the thread ends, and KeepAwake starts another one.
  static constexpr Duration kUntilWoken = Duration::max();

  // A rest begins when the pauses since the last KeepAwake add up to `lull`.
  explicit Worker(Duration lull = std::chrono::seconds(2)) : lull_(lull) {}
  ~Worker();

  // Runs `run` once. It must return soon after StopsWithin has returned true.
  void Start(const std::string& name, std::function<void()> run) {
    thread_.Start(name, std::move(run));
  }
  // In place of Start: runs steps until Stop. During a rest, each pause lasts at least `rest`. A
  // step that returns no pause at all counts as a KeepAwake.
  void Repeat(const std::string& name, Step step, Duration rest = Duration::zero());

  // Ends a rest at once, or postpones the next one. It is cheap enough for each batch of writes.
  void KeepAwake() {
    if (!has_work_ && !has_work_.exchange(true) && rests_) Wake();
  }
  // Also ends a pause.
  void Wake();

  // Waits for `pause` or for Stop. Returns true after Stop.
  bool StopsWithin(Duration pause);
  // Does not wait, because the current step may wait for something that stops later.
  void Stop();
  void Join() { thread_.Join(); }

 private:
  // Requires: mutex_ is held.
  void StartSteps();
  void RunSteps();

  const Duration lull_;
  std::atomic<bool> has_work_ = false;
  std::atomic<bool> rests_ = false;
  std::mutex mutex_;
  std::condition_variable changed_;
  // The rest is guarded by mutex_.
  std::string name_;
  Step step_;
  Duration rest_{};
  bool stopping_ = false;
  bool woken_ = false;
  bool lacks_thread_ = false;
  NamedThread thread_;
};

}  // namespace base
