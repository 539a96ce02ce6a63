// SPDX-License-Identifier: Apache-2.0
//
// slow_calls.h: writes one log line for a slow request, with the time that it spent in each stage.
//
//   slow request stats method=/etcdserverpb.KV/Put client=10.0.0.7:51234 status=OK duration_ms=412
//       request_bytes=96 response_bytes=28 queue_ms=0 log_ms=3 quorum_ms=406 apply_ms=1 rest_ms=2
//
// Services do not know this file. They answer a request inside the callback that gets the result
// of its write or read. So the thread that delivers a result records which write or read the result
// belongs to (Delivery).
//
// Threads: any.

#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>

#include "absl/status/status.h"
#include "base/time.h"
#include "raft/core/types.h"
#include "server/metrics/write_stages.h"

namespace server {

class SlowCalls {
 public:
  // The result that this thread delivers while the object exists.
  class Delivery {
   public:
    // An applied write that came at `began`.
    Delivery(raft::Index entry, base::TimePoint began) : Delivery(entry, began, {}) {}
    // A read that came at `began` and was allowed at `allowed`.
    Delivery(base::TimePoint began, base::TimePoint allowed)
        : Delivery(raft::Index(), began, allowed) {}
    ~Delivery() { current_ = outer_; }
    Delivery(const Delivery&) = delete;
    Delivery& operator=(const Delivery&) = delete;

   private:
    friend class SlowCalls;
    Delivery(raft::Index entry, base::TimePoint began, base::TimePoint allowed)
        : entry_(entry), began_(began), allowed_(allowed), outer_(current_) {
      current_ = this;
    }
    static thread_local const Delivery* current_;

    const raft::Index entry_;
    const base::TimePoint began_;
    const base::TimePoint allowed_;
    const Delivery* const outer_;
  };

  struct Ended {
    const std::string& method;
    std::string client;
    absl::StatusCode code;
    base::TimePoint began;
    base::TimePoint ended;
    size_t request_bytes;
    size_t response_bytes;
  };

  // Requests that take `limit` or longer are slow. `stages` must outlive this object.
  SlowCalls(base::Duration limit, const WriteStages* stages) : limit_(limit), stages_(*stages) {}

  bool IsSlow(base::Duration duration) const { return duration >= limit_; }
  // Must be called on the thread that ends the call. Writes at most ten lines a second; the next
  // line then has the number of those that were left out.
  void Log(const Ended& call);

  // The text of the line, without the number.
  std::string LineOf(const Ended& call) const;

 private:
  const base::Duration limit_;
  const WriteStages& stages_;
  std::mutex mutex_;
  // The fields below are guarded by mutex_.
  base::TimePoint second_;
  int lines_ = 0;
  uint64_t left_out_ = 0;
};

}  // namespace server
