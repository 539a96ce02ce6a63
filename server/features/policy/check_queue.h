// SPDX-License-Identifier: Apache-2.0
//
// check_queue.h: runs checks of values off the event loops, and bounds the requests that wait for
// them. A lane is a named queue, such as that of one policy. The checks of a lane run in turn, so
// slow checks hold one thread, and delay no other lane.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "server/api/bounded_read.h"
#include "server/replica/gate.h"

namespace server::policy {

class CheckQueue {
 public:
  static constexpr size_t kBytesMax = 16 << 20;
  // The memory that is counted for each job besides its request.
  static constexpr size_t kJobBytes = 2048;

  // `gate` must outlive this, and this must outlive its jobs.
  CheckQueue(const Gate* gate, Threads threads) : gate_(gate), threads_(std::move(threads)) {}

  // `bytes` is the size of what `go_on` keeps. `go_on` gets an error if the queue is full, or the
  // call's time is over. `call` must be valid until `go_on` runs.
  void Run(const rpc::Call& call, const std::string& lane, size_t bytes, GoOn go_on);
  // Like Run, but first waits until this member has applied all that was committed before.
  void RunWhenCurrent(const rpc::Call& call, const std::string& lane, size_t bytes, GoOn go_on);

 private:
  // Returns null, and calls `go_on` with the error, if the queue is full.
  GoOn Admit(const std::string& lane, size_t bytes, GoOn go_on);
  void Enqueue(const std::string& lane, base::TimePoint deadline, GoOn go_on);
  void RunFirst(const std::string& lane);

  const Gate* const gate_;
  const Threads threads_;
  std::mutex mutex_;
  // The rest is guarded by mutex_. The first job of each lane is running.
  size_t bytes_ = 0;
  std::map<std::string, size_t> lane_bytes_;
  std::map<std::string, std::deque<std::pair<base::TimePoint, GoOn>>> jobs_;
};

}  // namespace server::policy
