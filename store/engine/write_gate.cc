// SPDX-License-Identifier: Apache-2.0

#include "store/engine/write_gate.h"

#include <algorithm>
#include <utility>

namespace store {

bool WriteGate::IsClosedFor(std::span<const WriteOperation> operations) const {
  return closed_.has_value() &&
         std::ranges::any_of(operations, [&](const WriteOperation& operation) {
           return operation.family == closed_->family && operation.key >= closed_->first &&
                  operation.key <= closed_->last;
         });
}

void WriteGate::Pass(std::span<const WriteOperation> operations, absl::FunctionRef<void()> write) {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return !IsClosedFor(operations); });
  ++writers_;
  lock.unlock();
  write();
  lock.lock();
  // After the write, because a flush that has begun meanwhile may not have it.
  for (const WriteOperation& operation : operations) {
    std::optional<std::string>& lowest = unflushed_[FamilyNumber(operation.family)];
    if (!lowest.has_value() || operation.key < *lowest) lowest = operation.key;
  }
  if (--writers_ == 0 && closed_.has_value()) changed_.notify_all();
}

void WriteGate::Flush(absl::FunctionRef<void()> flush) {
  std::unique_lock lock(mutex_);
  flushing_ = std::exchange(unflushed_, {});
  lock.unlock();
  flush();
  lock.lock();
  flushing_ = {};
}

bool WriteGate::Close(const FamilyRange& range) {
  std::unique_lock lock(mutex_);
  closed_ = range;
  changed_.wait(lock, [&] { return writers_ == 0; });
  const auto overlaps = [&](const Lowest& written) {
    const std::optional<std::string>& lowest = written[FamilyNumber(range.family)];
    return lowest.has_value() && *lowest <= range.last;
  };
  return overlaps(unflushed_) || overlaps(flushing_);
}

void WriteGate::Open() {
  const std::lock_guard lock(mutex_);
  closed_.reset();
  changed_.notify_all();
}

}  // namespace store
