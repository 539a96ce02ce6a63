// SPDX-License-Identifier: Apache-2.0
//
// check_queue.h: runs checks off the event loops, and bounds the requests that wait for them.
//
// Threads: any.

#pragma once

#include <atomic>
#include <cstddef>
#include <utility>

#include "server/api/bounded_read.h"
#include "server/replica/gate.h"

namespace server::policy {

class CheckQueue {
 public:
  static constexpr size_t kBytesMax = 16 << 20;
  // What each job counts besides its request.
  static constexpr size_t kJobBytes = 2048;

  // `gate` must outlive this, and this must outlive its jobs.
  CheckQueue(const Gate* gate, Threads threads) : gate_(gate), threads_(std::move(threads)) {}

  // `bytes` is the size of what `go_on` keeps. It gets an error if the queue is full, or the call's
  // time is over. `call` must be valid until then.
  void Run(const rpc::Call& call, size_t bytes, GoOn go_on);
  // The same, when this member has applied all that was committed before.
  void RunWhenCurrent(const rpc::Call& call, size_t bytes, GoOn go_on);

 private:
  // Returns null, and calls `go_on` with the error, if the queue is full.
  GoOn Admit(size_t bytes, GoOn go_on);

  const Gate* const gate_;
  const Threads threads_;
  std::atomic<size_t> bytes_ = 0;
};

}  // namespace server::policy
