// SPDX-License-Identifier: Apache-2.0
//
// backing.h: the engine of a state, with its background work. Installing a snapshot
// replaces all of it.
//
// Reads and background work keep using the Backing with which they began.

#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "store/index/late_index.h"
#include "store/versions/compaction.h"
#include "store/versions/retained_sweep.h"
#include "store/versions/trim_eraser.h"
#include "store/versions/value_migration.h"
#include "store/versions/value_reclaim.h"

namespace store {

// Threads: see the members.
struct Backing {
  Backing(std::unique_ptr<LateIndex> state, int64_t dropped_to, const std::string& spool)
      : engine(std::move(state)),
        spool_path(spool),
        compaction(engine.get(), dropped_to),
        eraser(engine.get(), &compaction),
        reclaim(engine.get()),
        migration(engine.get(), spool),
        sweep(engine.get()) {}

  const std::unique_ptr<LateIndex> engine;
  // For each SortedSpool of this state.
  const std::string spool_path;
  Compaction compaction;
  TrimEraser eraser;
  ValueReclaim reclaim;
  ValueMigration migration;
  RetainedSweep sweep;
  // See first_state.h. It is set before other threads see this object.
  uint64_t first_state = 0;
};

}  // namespace store
