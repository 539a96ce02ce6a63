// SPDX-License-Identifier: Apache-2.0
//
// inbox.h: the bounded queue of events for the raft thread.
//
// Reports of this node's own threads (Persisted, Applied, ...) are always accepted. Their number is
// limited, because each of them answers a request to such a thread. Requests of clients and
// messages of peers are limited. Beyond the limits, a publish or read is refused, and a peer's
// message is dropped, as if the network had lost it.
//
// Threads: any may push; the raft thread takes.

#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <functional>
#include <string>
#include <variant>
#include <vector>

#include "base/batch_queue.h"
#include "base/time.h"
#include "raft/core/event.h"
#include "raft/node/node.h"

namespace raft {

// A client's write that is not in the log yet.
struct WaitingPublish {
  std::string command;
  base::TimePoint deadline;
  PublishDone done;
  EntryKind kind = EntryKind::kCommand;
  Index based_on = {};  // of a configuration: Proposal::based_on
};

// A client's request for a linearizable read.
struct WaitingRead {
  base::TimePoint deadline;
  ReadDone done;
};

using InboxItem = std::variant<Event, WaitingPublish, WaitingRead>;

// What an item counts for a limit on bytes. An item of any size must be able to pass, and leave
// room for heartbeats. Otherwise a large entry would stop the log for good.
inline size_t CountedBytes(size_t bytes, size_t bytes_max) {
  return std::min(bytes, bytes_max / 2);
}

class Inbox {
 public:
  // `wake` asks the raft thread to call TakeNow. It runs on the thread that has pushed an item.
  Inbox(
      size_t requests_max, size_t bytes_max, std::function<void()> wake = [] {})
      : requests_max_(requests_max), bytes_max_(bytes_max), wake_(std::move(wake)) {}

  // False if the limit is reached or the inbox is closed; `item` is then unchanged.
  bool TryPush(WaitingPublish* item);
  bool TryPush(WaitingRead* item);
  bool TryPush(Envelope* item);

  // Accepts reports of this node's own threads and of the server, without a limit. Their number is
  // limited by the work that they report on.
  void PushReport(Event report);

  std::vector<InboxItem> TakeNow();
  // While reads can wait, they do not wake the raft thread.
  void SetReadsCanWait(bool can_wait);
  void Close() { queue_.Close(); }

 private:
  // The number and size of the pending items of clients, or of peers. The limits apply to each of
  // the two separately, so that a flood of client requests does not block heartbeats.
  struct Pending {
    bool Reserve(size_t bytes, size_t requests_max, size_t bytes_max);
    void Free(size_t requests_freed, size_t bytes_freed);

    std::atomic<size_t> requests{0};
    std::atomic<size_t> bytes{0};
  };
  template <typename T>
  bool TryPush(T* item, size_t bytes, Pending* pending);

  const size_t requests_max_;
  const size_t bytes_max_;
  const std::function<void()> wake_;
  std::atomic<bool> reads_can_wait_ = false;
  Pending clients_;
  Pending peers_;
  base::BatchQueue<InboxItem> queue_;
};

}  // namespace raft
