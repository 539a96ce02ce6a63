// SPDX-License-Identifier: Apache-2.0
//
// replay.h: at a start, applies the log up to the last entry that clients may have seen.
//
// Threads: the one that starts the member.

#pragma once

#include "raft/node/node_start.h"
#include "raft/node/ports.h"

namespace raft {

// Applies the entries up to start->shown, and removes them from the tail. Does nothing if the log
// lacks that entry, because a member may apply a committed entry before it has written it.
void ReplayShown(StateMachine* machine, NodeStart* start);

}  // namespace raft
