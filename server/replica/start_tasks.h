// SPDX-License-Identifier: Apache-2.0
//
// start_tasks.h: the work that a member must finish after its start, before it reports that it is
// ready.
//
// Threads: any.

#pragma once

#include <mutex>
#include <set>
#include <string>

#include "absl/status/status.h"

namespace server {

class StartTasks {
 public:
  // `why` tells a user of the probes what is missing. It also names the task.
  void Begin(const std::string& why) {
    const std::lock_guard lock(mutex_);
    open_.insert(why);
  }

  void Finish(const std::string& why) {
    const std::lock_guard lock(mutex_);
    open_.erase(why);
  }

  // Unavailable while a task is open.
  absl::Status Check() const {
    const std::lock_guard lock(mutex_);
    return open_.empty() ? absl::OkStatus() : absl::UnavailableError(*open_.begin());
  }

 private:
  mutable std::mutex mutex_;
  std::set<std::string> open_;
};

}  // namespace server
