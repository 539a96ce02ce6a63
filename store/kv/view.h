// SPDX-License-Identifier: Apache-2.0
//
// view.h: the state after one batch. All reads that begin before the next batch share it.

#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>

#include "base/version.h"
#include "store/auth/auth_view.h"
#include "store/engine/engine.h"
#include "store/format/applied_record.h"
#include "store/format/state_format.h"
#include "store/retention/rules.h"
#include "store/versions/backing.h"
#include "store/versions/key_space.h"
#include "store/versions/trims.h"

namespace store {

struct PolicyState;

// Immutable. Threads: any.
struct View {
  // Keeps the engine of `reader` alive.
  std::shared_ptr<Backing> backing;
  std::shared_ptr<const IndexView> reader;
  // The position and counters of the state that `reader` reads.
  AppliedRecord numbers;
  // Who may read it.
  std::shared_ptr<const AuthView> auth;
  base::Format format = base::kUnstatedFormat;
  // Keeps the versions from the compact revision on (Compaction::Pin).
  std::shared_ptr<const void> pin;
  std::shared_ptr<const RetentionState> retention;
  std::shared_ptr<const PolicyState> policy;

  const datum::clock::Record& clock() const {
    return ClockOf(*retention, format >= kFormatOfClock);
  }

  const Trims& trims() const { return retention->trims(); }
  // The oldest revision at which all keys of the range can be read.
  int64_t CompactRevisionOf(const KeyRange& range) const {
    return std::max(numbers.compact_revision, TrimmedTo(trims(), range));
  }

  // Reads without the caches, so a long scan does not evict what others need.
  KeySpace keys() const {
    const History history(backing->engine.get(), backing->compaction.dropped_to());
    return {reader.get(), history, /*counts=*/nullptr, numbers.revision};
  }
};

}  // namespace store
