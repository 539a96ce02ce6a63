// SPDX-License-Identifier: Apache-2.0
//
// watch_events.h: the encoded events of one round, one after the other. Responses share them.
//
// The bytes are in blocks. A response points to the blocks that it needs whole, and copies the
// rest. So it keeps no bytes in memory that it does not send. Threads: the watch thread.

#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "store/format/change_batch.h"
#include "store/watch/event_memory.h"
#include "store/watch/watcher.h"

namespace store {

class WatchEvents {
 public:
  // The position of consecutive events.
  struct Run {
    size_t bytes() const { return end - begin; }
    size_t begin = 0;
    size_t end = 0;
  };

  // `reader` must outlive this. `previous`: each event has the datum that it replaced.
  WatchEvents(const ChangeReader* reader, bool previous, std::shared_ptr<EventMemory> memory)
      : reader_(reader), previous_(previous), memory_(std::move(memory)) {}

  // Encodes the change as a field of a WatchResponse. Errors: those of ChangeReader::ReadPrevious.
  absl::StatusOr<Run> Add(Revision revision, const Change& change);
  size_t bytes() const { return bytes_; }

  void Copy(Run run, std::string* response) const;
  // Returns `head` and the runs as one response. Requires: no Add follows before EndRound.
  SharedResponse Share(std::string head, const std::vector<Run>& runs, Lane lane);
  // Forgets the events. Shared blocks count only from now on, so that the first watcher of a round
  // does not take the room from those that share with it.
  void EndRound();

 private:
  struct Block {
    size_t begin = 0;
    std::string bytes;
    // Empty until a response shares the block.
    std::optional<EventCharge> charge;
  };

  // Calls `visit` with each block of the run, and with the bytes that the run has of it.
  template <typename Visit>
  void ForEachBlock(Run run, const Visit& visit) const;

  const ChangeReader* const reader_;
  const bool previous_;
  const std::shared_ptr<EventMemory> memory_;
  std::vector<std::shared_ptr<Block>> blocks_;
  size_t bytes_ = 0;
};

}  // namespace store
