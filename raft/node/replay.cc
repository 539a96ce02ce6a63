// SPDX-License-Identifier: Apache-2.0

#include "raft/node/replay.h"

#include <algorithm>
#include <vector>

#include "base/canary.h"
#include "raft/node/applier.h"

namespace raft {

void ReplayShown(StateMachine* machine, NodeStart* start) {
  std::vector<EntryRef>& tail = start->tail;
  auto end = std::ranges::find(tail, start->shown, &Entry::position);
  if (end == tail.end()) return;
  if (base::Planted("start-forgets-shown")) return void(start->shown = {});
  ++end;
  std::vector<ApplyItem> batch;
  std::vector<ApplyResult> results;
  for (auto next = tail.begin(); next != end && !machine->lost(); batch.clear()) {
    size_t bytes = 0;
    for (;
         next != end && batch.size() < Applier::kBatchEntriesMax && bytes < Applier::kBatchBytesMax;
         ++next) {
      bytes += (*next)->command.size();
      batch.push_back({*next});
    }
    machine->Apply(batch, &results);
  }
  start->state_lost = machine->lost();
  if (start->state_lost) return;
  tail.erase(tail.begin(), end);
  start->applied = machine->applied();
  start->digest = machine->digest();
}

}  // namespace raft
