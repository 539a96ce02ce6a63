// SPDX-License-Identifier: Apache-2.0
//
// watch_events.h: the events of one round. Each is encoded once for all watchers.
//
// Threads: the watch thread.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/format/change_batch.h"

namespace store {

class WatchEvents {
 public:
  // `reader` must outlive this.
  explicit WatchEvents(const ChangeReader* reader) : reader_(reader) {}

  // Adds a change and returns its number in this round. The views must be valid until Clear.
  uint32_t Add(Revision revision, const Change& change);
  void Clear() { events_.clear(); }

  int64_t revision(uint32_t event) const { return events_[event].revision.main; }
  // The event, encoded as a field of a WatchResponse, with the previous datum if `previous` is
  // true. The bytes are valid until Clear. Errors: those of ChangeReader::ReadPrevious.
  absl::StatusOr<std::string_view> Encoded(uint32_t event, bool previous);

 private:
  struct Item {
    Revision revision;
    Change change;
    // Empty until they are first needed.
    std::string plain;
    std::string with_previous;
  };

  const ChangeReader* const reader_;
  std::vector<Item> events_;
};

}  // namespace store
