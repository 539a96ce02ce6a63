// SPDX-License-Identifier: Apache-2.0

#include "base/worker.h"

#include <algorithm>
#include <system_error>

namespace base {

Worker::~Worker() {
  Stop();
  Join();
}

void Worker::Repeat(const std::string& name, Step step, Duration rest) {
  const std::lock_guard lock(mutex_);
  name_ = name;
  step_ = std::move(step);
  rest_ = rest;
  StartSteps();
}

void Worker::StartSteps() {
  thread_.Join();
  thread_.Start(name_, [this] { RunSteps(); });
  lacks_thread_ = false;
}

void Worker::RunSteps() {
  for (Duration idle{};;) {
    std::optional<Duration> pause = step_();
    if (!pause.has_value()) return;
    std::unique_lock lock(mutex_);
    // KeepAwake uses both flags in the other order, so at least one side sees the other.
    rests_ = idle >= lull_ && rest_ > *pause;
    if (has_work_.exchange(false) || woken_ || *pause <= Duration::zero()) {
      rests_ = false;
      idle = Duration::zero();
    }
    if (rests_ && rest_ == kUntilWoken) {
      lacks_thread_ = true;
      return;
    }
    if (rests_) pause = rest_;
    idle = std::min(idle + *pause, lull_);
    changed_.wait_for(lock, *pause, [this] { return stopping_ || woken_; });
    if (stopping_) return;
    if (std::exchange(woken_, false)) idle = Duration::zero();
  }
}

void Worker::Wake() {
  const std::lock_guard lock(mutex_);
  if (stopping_) return;
  woken_ = !lacks_thread_;
  changed_.notify_all();
  try {
    if (lacks_thread_) StartSteps();
  } catch (const std::system_error&) {
    // A limit of processes must not end the member. The next KeepAwake tries again.
    has_work_ = false;
  }
}

bool Worker::StopsWithin(Duration pause) {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, pause, [this] { return stopping_; });
}

void Worker::Stop() {
  std::lock_guard lock(mutex_);
  stopping_ = true;
  changed_.notify_all();
}

}  // namespace base
