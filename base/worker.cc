// SPDX-License-Identifier: Apache-2.0

#include "base/worker.h"

namespace base {

Worker::~Worker() {
  Stop();
  Join();
}

void Worker::Repeat(const std::string& name, Step step) {
  Start(name, [this, step = std::move(step)] {
    std::optional<Duration> pause = step();
    while (pause.has_value() && !StopsWithin(*pause)) pause = step();
  });
}

bool Worker::StopsWithin(Duration pause) {
  std::unique_lock lock(mutex_);
  return stop_asked_.wait_for(lock, pause, [this] { return stopping_; });
}

void Worker::Stop() {
  std::lock_guard lock(mutex_);
  stopping_ = true;
  stop_asked_.notify_all();
}

}  // namespace base
