// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/check_queue.h"

#include "absl/status/status.h"
#include "server/replica/errors.h"

namespace server::policy {

GoOn CheckQueue::Admit(const std::string& lane, size_t bytes, GoOn go_on) {
  bytes += kJobBytes;
  std::unique_lock lock(mutex_);
  size_t& own = lane_bytes_[lane];
  // An empty lane takes a request of any size, and a full queue leaves the other lanes some room.
  if (own > 0 && bytes_ + bytes > (own + bytes > kBytesMax / 16 ? kBytesMax : 2 * kBytesMax)) {
    lock.unlock();
    go_on(ErrorStatus(WireError::kTooManyRequests));
    return nullptr;
  }
  own += bytes;
  bytes_ += bytes;
  return [this, lane, bytes, go_on = std::move(go_on)](const absl::Status& ready) {
    {
      const std::lock_guard leaving(mutex_);
      bytes_ -= bytes;
      lane_bytes_[lane] -= bytes;
      if (lane_bytes_[lane] == 0) lane_bytes_.erase(lane);
    }
    go_on(ready);
  };
}

void CheckQueue::Enqueue(const std::string& lane, base::TimePoint deadline, GoOn go_on) {
  {
    const std::lock_guard lock(mutex_);
    jobs_[lane].emplace_back(deadline, std::move(go_on));
    if (jobs_[lane].size() > 1) return;
  }
  RunFirst(lane);
}

void CheckQueue::RunFirst(const std::string& lane) {
  threads_([this, lane](const absl::Status& runs) {
    const Threads here = [&](const GoOn& job) { job(runs); };
    // Stopped threads answer at once, and a recursion would be as deep as the lane is long.
    do {
      std::unique_lock lock(mutex_);
      auto& jobs = jobs_[lane];
      auto [deadline, go_on] = std::move(jobs.front());
      lock.unlock();
      ContinueOn(here, gate_, deadline, std::move(go_on));
      lock.lock();
      jobs.pop_front();
      if (jobs.empty()) {
        jobs_.erase(lane);
        return;
      }
    } while (!runs.ok());
    RunFirst(lane);
  });
}

void CheckQueue::Run(const rpc::Call& call, const std::string& lane, size_t bytes, GoOn go_on) {
  GoOn admitted = Admit(lane, bytes, std::move(go_on));
  if (admitted) Enqueue(lane, gate_->DeadlineOf(call), std::move(admitted));
}

void CheckQueue::RunWhenCurrent(const rpc::Call& call, const std::string& lane, size_t bytes,
                                GoOn go_on) {
  const GoOn admitted = Admit(lane, bytes, std::move(go_on));
  if (!admitted) return;
  gate_->Read(
      call, /*serializable=*/false,
      [this, lane, admitted, deadline = gate_->DeadlineOf(call)](const absl::Status& ready) {
        if (!ready.ok()) return admitted(ready);
        Enqueue(lane, deadline, admitted);
      });
}

}  // namespace server::policy
