// SPDX-License-Identifier: Apache-2.0
//
// watcher.h: a watcher of a range of keys, and the stream on which it gets its events.
//
// Threads: the watch thread, except for the atomics of a stream.

#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "proto/etcd/rpc.pb.h"
#include "store/format/datum.h"
#include "store/watch/event_memory.h"

namespace store {

// The client of a stream. It chooses these texts, so they may have any bytes and any length.
struct WatchClient {
  std::string address;
  // Both point into the sink.
  std::string_view user;
  std::string_view user_agent;
};

// An encoded WatchResponse, in pieces that other responses may have too.
struct SharedResponse {
  std::vector<std::shared_ptr<const std::string>> pieces;
  // Must be kept until the response is sent. Whoever copies the pieces adds the size of the copy.
  std::shared_ptr<EventCharge> charge;
};

// Sends the responses of a stream to the client. Threads: called on the watch thread.
class WatchSink {
 public:
  virtual ~WatchSink() = default;
  // Queues one encoded WatchResponse. Returns the size of all responses that are not sent yet.
  virtual size_t Send(std::string response) = 0;
  // The same. A sink that keeps the pieces saves the copy.
  virtual size_t SendShared(SharedResponse response) {
    std::string whole;
    for (const auto& piece : response.pieces) whole += *piece;
    return Send(std::move(whole));
  }
  // Ends the stream at once. Queued responses may be lost. The client can watch again from the last
  // revision that it has received.
  virtual void End(absl::Status status) = 0;
  // Calls `done`, on any thread, when the state has each write that was acknowledged before, also
  // by other members. `done` gets a revision that none of these exceeds. Returns false instead if
  // there is nothing to wait for.
  virtual bool AwaitNewest(std::function<void(absl::StatusOr<int64_t>)> done) { return false; }
  // Returns the reason why the client may not watch these keys, as clients know it. Empty if it
  // may. `running`: a watch that was allowed before. It does not end when the client's token
  // expires.
  virtual std::string WhyDenied(std::string_view key, std::string_view range_end, bool running) {
    return "";
  }
  // Claims memory for a new watcher. Returns the reason why there is none, or an empty text.
  virtual std::string Claim(size_t bytes) { return ""; }
  virtual void Release(size_t bytes) {}
  virtual WatchClient client() const { return {}; }
};

struct WatchStream;

struct Watcher {
  Watcher(WatchStream* on, int64_t watch_id) : stream(on), id(watch_id) {}

  bool single() const { return range_end.empty(); }
  bool Filters(ChangeKind kind) const { return kind == ChangeKind::kPut ? no_puts : no_deletes; }

  WatchStream* const stream;
  const int64_t id;
  std::string key;
  // Empty: only `key`. One zero byte: all keys from `key` on. The same as in requests.
  std::string range_end;
  bool no_puts = false;
  bool no_deletes = false;
  bool previous = false;
  bool fragment = false;
  bool progress_notify = false;

  // The watcher gets changes as they are applied. If false, it is catching up.
  bool synced = true;
  // The watcher needs no changes before this revision. The value is updated only while the watcher
  // is catching up.
  int64_t next_revision = 0;
  // Its entry in WatchStream::future_starts, or 0.
  int64_t future_start = 0;
  // Its events from `queued_from` on are in the sink's queue, as long as WatchStream::drains equals
  // `queued_at_drain`.
  int64_t queued_from = 0;
  uint64_t queued_at_drain = 0;
  // The position in the index's list of watchers for this range.
  size_t place = 0;
  // The watcher was sent something since its stream's last progress notifications.
  bool heard = false;
  // Its position among the deliveries of WatchFanout's current round.
  static constexpr size_t kNoDelivery = SIZE_MAX;
  size_t delivery = kNoDelivery;
};

// Ordered, so that the order of responses is deterministic.
using WatchersById = absl::btree_map<int64_t, std::unique_ptr<Watcher>>;

struct WaitingRequest {
  std::unique_ptr<etcdserverpb::WatchRequest> request;
  // Stands for its memory.
  std::shared_ptr<const void> held;
};

struct WatchStream {
  explicit WatchStream(std::shared_ptr<WatchSink> far_end) : sink(std::move(far_end)) {}

  const std::shared_ptr<WatchSink> sink;
  // The size of the requests that wait for the watch thread. Any thread.
  std::atomic<size_t> request_bytes{0};
  // A kDrained item is already in the inbox. Any thread.
  std::atomic<bool> drain_queued{false};
  // Rises each time the sink's queue becomes empty. Any thread.
  std::atomic<uint64_t> drains{1};

  // The requests from the first one that waits for WatchSink::AwaitNewest. The pending call of that
  // function covers the first `awaited` of them.
  std::list<WaitingRequest> waiting;
  size_t awaited = 0;

  WatchersById watchers;
  int64_t next_id = 0;
  // The first revisions of the watchers that were created ahead of the delivered changes.
  std::multiset<int64_t> future_starts;
  // The number of watchers that are catching up.
  size_t unsynced = 0;
  // The size of the responses that are not sent yet, as last reported by the sink.
  size_t queued = 0;
  // The part of `queued` that EventMemory does not count, at most.
  size_t queued_copies = 0;
  // Expires when the last shared response has been sent. That should be done by `read_due`.
  std::weak_ptr<const void> unread;
  base::TimePoint read_due = base::kForever;
  // The watchers get no events, because too much is queued or the stream waits for room.
  bool full = false;
  // The stream will be marked as full at the end of this round.
  bool filled = false;
  bool ended = false;
  // The time of the next progress notifications.
  base::TimePoint progress_due = base::kForever;
};

}  // namespace store
