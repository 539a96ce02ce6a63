// SPDX-License-Identifier: Apache-2.0
//
// loop_runner.h: runs a task on the thread of an event loop.
//
// The task runs after the loop has read from its connections. So it can take their messages and
// send replies without waking another thread.
//
// Threads: see base/task_runner.h.

#pragma once

#include <atomic>

#include "base/task_runner.h"
#include "rpc/net/loop.h"

namespace rpc {

class LoopRunner final : public base::TaskRunner, private Loop::Arrival {
 public:
  // `loop` must outlive this object.
  explicit LoopRunner(Loop* loop) : loop_(*loop), timer_(loop, [this] { Wake(); }) {}
  // Threads: any but the loop's.
  ~LoopRunner() override;

  void Start(Task task) override;
  void Wake() override;
  void Stop() override;

 private:
  void Arrive() override;

  Loop& loop_;
  // True from a Wake until the run that it causes begins.
  std::atomic<bool> woken_ = false;
  // Both belong to the loop's thread.
  Task task_;
  Loop::Timer timer_;
};

}  // namespace rpc
