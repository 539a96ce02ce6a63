// SPDX-License-Identifier: Apache-2.0
//
// scrub.h: reads all files of the state in the background, to find damage before it matters.
//
// A member can be repaired only while another one has a whole state. Without a scrub, data that
// nobody reads could rot on one member after the other.
//
// Threads: Step from one background thread; counts from any.
// Errors:  damage makes the state count as lost. Other errors are logged, and end the pass.

#pragma once

#include <cstdint>
#include <mutex>
#include <optional>

#include "base/time.h"
#include "store/kv_machine.h"

namespace store {

struct ScrubOptions {
  // 0 turns the scrub off.
  uint64_t bytes_per_second = 0;
  // The pause between two passes. The first pass begins at once.
  base::Duration pause{};
};

struct ScrubCounts {
  uint64_t bytes = 0;
  // When the last complete pass ended, in milliseconds since 1970. 0 before the first.
  int64_t last_pass_ms = 0;
  uint64_t damages = 0;
};

class Scrub {
 public:
  // `machine` must outlive this.
  Scrub(const ScrubOptions& options, KvMachine* machine) : options_(options), machine_(machine) {}

  // Reads as much as the rate allows since the last call, but only a small part at a time. True if
  // the rate allows more.
  bool Step(base::TimePoint now);
  // True between the first and the last step of a pass.
  bool is_in_pass() const { return is_in_pass_; }

  ScrubCounts counts() const;

 private:
  const ScrubOptions options_;
  KvMachine* const machine_;
  // The time at which the rate allows the next byte.
  std::optional<base::TimePoint> due_;
  bool is_in_pass_ = false;
  mutable std::mutex mutex_;
  // Protected by mutex_.
  ScrubCounts counts_;
};

}  // namespace store
