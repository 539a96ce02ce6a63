// SPDX-License-Identifier: Apache-2.0
//
// watch_fanout.h: sends changes to the watchers that want them, in rounds of limited memory.
//
// A response contains whole revisions, unless the watcher accepts fragments. The changes of one
// round are sent to a watcher in as few responses as the size limit allows.
//
// When a round has used its memory, one watcher, the finisher, may complete its revision. Those
// that want the same events go along, because they cost nothing. The others are left out, and
// continue in a later round. So each round makes progress. Threads: the watch thread.

#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "proto/etcd/rpc.pb.h"
#include "store/format/change_batch.h"
#include "store/watch/event_memory.h"
#include "store/watch/watch_events.h"
#include "store/watch/watcher.h"
#include "store/watch/watcher_index.h"

namespace store {

class WatchFanout {
 public:
  // See WatchHubOptions.
  struct Limits {
    size_t response_bytes = 0;
    size_t copied_bytes_max = 0;
    size_t round_bytes = 0;
    size_t revision_bytes_max = 0;
  };

  // Gets the results of a round. No function may remove a watcher.
  class Output {
   public:
    virtual void FillHeader(int64_t revision, etcdserverpb::ResponseHeader* header) const = 0;
    // The stream may become filled.
    virtual void SendEvents(WatchStream* stream, std::string response) = 0;
    virtual void SendEvents(WatchStream* stream, SharedResponse response) = 0;
    // The stream needs room in this lane before it can continue.
    virtual void OnNoRoom(WatchStream* stream, Lane lane) = 0;
    // The watcher has all events before `revision`, and can never get those of `revision`.
    virtual void OnTooLarge(const Watcher& watcher, int64_t revision) = 0;

   protected:
    ~Output() = default;
  };

  // True if the watcher wants a change at `revision` in this round.
  using Wants = absl::FunctionRef<bool(Watcher*, int64_t revision)>;
  // Called for a watcher that still needs the changes of this round from `revision` on.
  using LeftOut = absl::FunctionRef<void(Watcher*, int64_t revision)>;

  // `reader` and `output` must outlive this.
  WatchFanout(const Limits& limits, const ChangeReader* reader,
              const std::shared_ptr<EventMemory>& memory, Output* output)
      : limits_(limits),
        memory_(memory),
        output_(output),
        events_{WatchEvents(reader, false, memory), WatchEvents(reader, true, memory)} {}

  WatcherIndex& index() { return index_; }

  // Adds the next changes to the round. The batch is not needed afterwards.
  // Errors: DataLoss, and those of ReadPrevious. Call Drop then.
  absl::Status Collect(const ChangeBatch& batch, Wants wants);
  // Both end the round. Send requires that its last revision is complete.
  void Send(LeftOut left_out);
  void Drop();

 private:
  using Run = WatchEvents::Run;

  // The end of a response within a Delivery.
  struct Cut {
    size_t bytes = 0;
    int64_t revision = 0;
    bool more_fragments = false;
  };
  enum class Stop : uint8_t { kNone, kRoundIsFull, kNoRoom, kTooLarge };
  // What one watcher gets in this round.
  struct Delivery {
    size_t revision_bytes() const { return bytes - whole.bytes; }

    Watcher* watcher = nullptr;
    absl::InlinedVector<Run, 1> runs;
    std::vector<Cut> cuts;
    size_t bytes = 0;
    int64_t first_revision = 0;
    // The revision that is being collected, and the end of the one before it.
    int64_t revision = 0;
    Cut whole;
    Lane lane = Lane::kUsual;
    // Why it does not get `revision`.
    Stop stop = Stop::kNone;
  };

  // Adds the watcher to matched_, unless its delivery has stopped.
  void Match(Watcher* watcher, int64_t revision);
  absl::Status AddToMatched(Revision revision, const Change& change);
  // Stops the deliveries in matched_ that would need more memory than the finisher does.
  void KeepWithFinisher(int64_t revision);
  void Append(Run event, Delivery* delivery);
  void Deliver(Delivery* delivery, LeftOut left_out);
  void SendResponses(Delivery* delivery, const Cut& end);
  // Encodes a response without its events.
  std::string Head(const Watcher& watcher, const Cut& cut) const;

  const Limits limits_;
  const std::shared_ptr<const EventMemory> memory_;
  Output* const output_;
  WatcherIndex index_;

  // The rest belongs to the current round. The index of events_ is Watcher::previous.
  std::array<WatchEvents, 2> events_;
  // In the order of their first events.
  std::vector<Delivery> deliveries_;
  // The memory of their runs.
  size_t run_bytes_ = 0;
  // The watchers that get the current change.
  std::vector<Watcher*> matched_;
  // Null until the round has used its memory, which happened at last_revision_.
  const Watcher* finisher_ = nullptr;
  int64_t last_revision_ = 0;
  // Those of the current response. A member, to keep its capacity.
  std::vector<Run> response_runs_;
};

}  // namespace store
