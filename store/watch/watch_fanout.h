// SPDX-License-Identifier: Apache-2.0
//
// watch_fanout.h: sends changes to the watchers that want them.
//
// A response contains whole revisions, unless the watcher accepts fragments. The changes of one
// round are sent to a watcher in as few responses as the size limit allows. Threads: the watch
// thread.

#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "proto/etcd/rpc.pb.h"
#include "store/format/change_batch.h"
#include "store/watch/watch_events.h"
#include "store/watch/watcher.h"
#include "store/watch/watcher_index.h"

namespace store {

class WatchFanout {
 public:
  // Fills in the header of a response for `revision`.
  using FillHeader = std::function<void(int64_t revision, etcdserverpb::ResponseHeader*)>;
  // Sends a response on a stream. The stream may become full.
  using Send = std::function<void(WatchStream*, std::string response)>;
  // True if the watcher wants a change at `revision` in this round.
  using Wants = absl::FunctionRef<bool(Watcher*, int64_t revision)>;
  // Called for a watcher that gets nothing in this round, because its stream is already full. It
  // still needs the changes from `revision` on.
  using LeftOut = absl::FunctionRef<void(Watcher*, int64_t revision)>;

  // A revision is added to a response only while the response is smaller than `response_bytes`. A
  // fragment is not larger than that, but has at least one event.
  WatchFanout(const ChangeReader* reader, size_t response_bytes, FillHeader fill_header, Send send)
      : response_bytes_(response_bytes),
        fill_header_(std::move(fill_header)),
        send_(std::move(send)),
        events_(reader) {}

  WatcherIndex& index() { return index_; }

  // Runs one round: sends consecutive changes to the watchers that want them. Errors: DataLoss, and
  // those of ReadPrevious. After an error, only some of the watchers have received the changes.
  absl::Status Distribute(std::span<const ChangeBatch> batches, Wants wants, LeftOut left_out);

 private:
  absl::Status Collect(const ChangeBatch& batch, Wants wants);
  absl::Status SendPending(Watcher* watcher);
  // Encodes a response without its events.
  std::string Head(const Watcher& watcher, int64_t revision, bool more_pieces) const;

  const size_t response_bytes_;
  const FillHeader fill_header_;
  const Send send_;
  WatcherIndex index_;
  WatchEvents events_;
  // The watchers with pending events, in the order of their first event.
  std::vector<Watcher*> touched_;
};

}  // namespace store
