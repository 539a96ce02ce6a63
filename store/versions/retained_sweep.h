// SPDX-License-Identifier: Apache-2.0
//
// retained_sweep.h: decides when dropped records of retained history leave the disk. RocksDB alone
// would keep a few large values for hours.
//
// It compares the files with the live size, so it also finds what was dropped before a restart.
//
// Threads: that of ValueReclaim. Errors: those of the engine.

#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "store/engine/engine.h"
#include "store/versions/value_reclaim.h"

namespace store {

class RetainedSweep {
 public:
  // `engine` must outlive this.
  explicit RetainedSweep(Engine* engine) : engine_(engine) {}

  void set_purged_edition(int64_t edition) { purged_edition_ = edition; }
  // A new `purged_edition` always causes a sweep, because the purged values may be secrets.
  absl::Status Step(int64_t live_bytes, int64_t purged_edition, const ReclaimLimits& limits);

 private:
  Engine* const engine_;
  int64_t purged_edition_ = 0;
  bool is_sweeping_ = false;
  // The dead bytes before the last sweep. A sweep is repeated only when their number has changed.
  int64_t dead_bytes_ = 0;
};

}  // namespace store
