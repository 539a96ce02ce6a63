// SPDX-License-Identifier: Apache-2.0
//
// quota.h: limits the size of the store (--quota-backend-bytes).
//
// The size is a logical one and equal on all members. A write that would exceed the quota is
// refused and raises the NOSPACE alarm. Deletes and compactions are still served. When the size is
// well below the quota again, this member clears the alarm that it raised.
// Threads: any.

#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "server/replica/replica.h"

namespace server {

class Quota {
 public:
  // `state` must outlive this object.
  Quota(const State* state, uint64_t bytes_max) : state_(state), bytes_max_(bytes_max) {}

  bool Fits(uint64_t bytes) const { return Size() + bytes <= bytes_max_; }
  // What the server may still take for itself. The last tenth of the quota is for clients.
  uint64_t SpareBytes() const { return SpareEnd() - std::min(Size(), SpareEnd()); }

  bool HasRoomForCopy(uint64_t bytes_max) const {
    return std::min(bytes_max, Size()) <= SpareBytes();
  }

  // Returns true if `bytes` more may be written. If not, the caller must raise the alarm.
  bool Admits(size_t bytes) {
    if (Fits(bytes)) return true;
    alarm_is_ours_.store(true);
    return false;
  }

  // During an alarm, the store may still grow by a margin, so that the registry lists the living.
  bool MarginAdmits(uint64_t bytes) const {
    // If the quota is not the cause, a disk is nearly full.
    const uint64_t margin = std::min(bytes_max_ / 8, HasSpaceAgain() ? 8 << 20 : UINT64_MAX);
    uint64_t unset = 0;
    margin_end_.compare_exchange_strong(unset, Size() + margin);
    return Size() + bytes <= margin_end_;
  }
  // Must be called now and then, so that the next alarm has a margin of its own.
  void ForgetEndedAlarm() const {
    if (!state_->no_space()) margin_end_ = 0;
  }

  // True if the size is so far below the quota that the next write will not raise the alarm again.
  bool HasSpaceAgain() const { return Size() <= SpareEnd(); }
  // True if this member has refused a write because of the quota. This never becomes false again,
  // because an alarm that is missing in the state may still be in the log.
  bool alarm_is_ours() const { return alarm_is_ours_.load(); }

  uint64_t bytes_max() const { return bytes_max_; }

 private:
  uint64_t SpareEnd() const { return bytes_max_ - bytes_max_ / 10; }
  uint64_t Size() const { return static_cast<uint64_t>(state_->size_bytes()); }

  const State* const state_;
  const uint64_t bytes_max_;
  std::atomic<bool> alarm_is_ours_{false};
  mutable std::atomic<uint64_t> margin_end_{0};
};

}  // namespace server
