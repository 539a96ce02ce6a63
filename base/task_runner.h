// SPDX-License-Identifier: Apache-2.0
//
// task_runner.h: runs one task again and again, on a thread that also does other work.

#pragma once

#include <functional>

#include "base/time.h"

namespace base {

class TaskRunner {
 public:
  // Returns the time at which it wants to run again. Must not block.
  using Task = std::function<TimePoint()>;

  virtual ~TaskRunner() = default;

  // Runs `task` soon, and again whenever it is due or woken. Threads: any but the runner's.
  virtual void Start(Task task) = 0;
  // Promises: a run of the task begins after this call, if the runner is started. Several calls may
  // share one run. Threads: any.
  virtual void Wake() = 0;
  // When this returns, the task does not run any more. Idempotent. Threads: any but the runner's.
  virtual void Stop() = 0;
};

}  // namespace base
