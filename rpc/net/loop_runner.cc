// SPDX-License-Identifier: Apache-2.0

#include "rpc/net/loop_runner.h"

#include <utility>

namespace rpc {

LoopRunner::~LoopRunner() {
  Stop();
  // The loop may still have this object as an arrival of the turn in which Stop has run.
  loop_.RunAndWait([] {});
}

void LoopRunner::Start(Task task) {
  loop_.RunAndWait([&] { task_ = std::move(task); });
  Wake();
}

void LoopRunner::Wake() {
  if (!woken_.exchange(true)) loop_.Bring(this);
}

void LoopRunner::Stop() {
  loop_.RunAndWait([this] {
    task_ = nullptr;
    timer_.Clear();
  });
}

void LoopRunner::Arrive() {
  // An exchange, so that the task sees what all callers of Wake have written.
  woken_.exchange(false);
  if (task_) timer_.Set(task_());
}

}  // namespace rpc
