// SPDX-License-Identifier: Apache-2.0
//
// node_start.h: the data from disk with which a node starts. store/log/member_start.h prepares it.

#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "raft/core/configuration.h"
#include "raft/core/types.h"

namespace raft {

struct NodeStart {
  HardState hard_state;
  // The number of boots of this data directory, including this one. Never used twice.
  uint64_t boot_count = 1;
  // The position of the last entry in the state.
  LogPosition applied;
  // The log begins after this position.
  LogPosition log_base;
  // The terms of the log as (term, index of its first entry), ascending.
  std::vector<LogPosition> term_runs;
  Index last_index;
  // The entries after `applied`. They are applied again once they are known to be committed.
  std::vector<EntryRef> tail;
  // The configuration in the state with the index of its entry (0 if it has none), then those in
  // the log after it. If empty, NodeOptions::voters is used.
  std::vector<std::pair<Index, Configuration>> configurations;
  StateDigest digest;
  // The state could not be read, so a snapshot from the leader is needed. `applied` is then
  // meaningless.
  bool state_lost = false;
  // The ShownMark of the last boot.
  LogPosition shown;
};

}  // namespace raft
