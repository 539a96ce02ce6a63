// SPDX-License-Identifier: Apache-2.0
//
// event_memory.h: counts the memory of events that clients have not read (--watch-memory-bytes).
//
// Bytes that several responses share count once. Large revisions have a lane of their own, so that
// a slow download of one does not delay the usual events.
//
// Threads: any, but each charge from one at a time.

#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace store {

enum class Lane : uint8_t { kUsual, kLarge };

class EventMemory {
 public:
  explicit EventMemory(size_t bytes_max) : bytes_max_(bytes_max) {}

  // True if another response may begin, of whatever size. The usual lane has twice the limit,
  // because the hub only begins to hold back slow streams at the limit.
  bool HasRoom(Lane lane) const {
    return (lane == Lane::kUsual ? bytes(lane) / 2 : bytes(lane)) <= bytes_max_;
  }
  size_t bytes() const { return bytes(Lane::kUsual) + bytes(Lane::kLarge); }

 private:
  friend class EventCharge;

  size_t bytes(Lane lane) const { return bytes_[static_cast<size_t>(lane)]; }

  const size_t bytes_max_;
  std::array<std::atomic<size_t>, 2> bytes_ = {};
};

// Bytes that count until this is destroyed. The transport may keep it longer than the hub exists.
class EventCharge {
 public:
  EventCharge(std::shared_ptr<EventMemory> memory, Lane lane)
      : memory_(std::move(memory)), lane_(static_cast<size_t>(lane)) {}
  ~EventCharge() { memory_->bytes_[lane_] -= bytes_; }
  EventCharge(const EventCharge&) = delete;
  EventCharge& operator=(const EventCharge&) = delete;

  void Add(size_t bytes) {
    bytes_ += bytes;
    memory_->bytes_[lane_] += bytes;
  }

 private:
  const std::shared_ptr<EventMemory> memory_;
  const size_t lane_;
  size_t bytes_ = 0;
};

}  // namespace store
