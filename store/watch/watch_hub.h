// SPDX-License-Identifier: Apache-2.0
//
// watch_hub.h: the watchers of this member. It sends them the changes that are applied.
//
// The apply thread passes each batch of changes to the hub once it can be read. The watch thread,
// which calls Turn, does the rest. So watchers never slow down writers.
//
// A watcher is either synced or catching up. A synced watcher gets changes as they are applied. A
// watcher that is catching up gets them from disk. That is necessary if it started at an older
// revision, if its client reads too slowly, if there were too many changes, or after a snapshot was
// installed.
//
// No change is sent twice or left out. A round is sent only to the watchers that have got
// everything before it. A watcher that misses a round catches up from there.
//
// Memory: limits in bytes apply to pending changes, to pending requests, and to responses that
// clients have not read yet. A stream whose next events find no room waits for it. The number of
// watchers is limited too.
// Threads: Turn on the watch thread; the others on any. No method blocks, except Stop.

#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/batch_queue.h"
#include "base/named_thread.h"
#include "base/random.h"
#include "base/time.h"
#include "proto/etcd/rpc.pb.h"
#include "store/format/change_batch.h"
#include "store/watch/event_memory.h"
#include "store/watch/watch_catchup.h"
#include "store/watch/watch_fanout.h"
#include "store/watch/watcher.h"
#include "store/watch/watcher_list.h"

namespace store {

struct WatchHubOptions {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  size_t watchers_max = 1'000'000;
  // Changes waiting for the watch thread. Beyond this limit watchers catch up from disk.
  size_t change_bytes_max = 64 << 20;
  // Requests waiting for the watch thread: limits for one stream and for all.
  size_t stream_request_bytes_max = 4 << 20;
  size_t request_bytes_max = 64 << 20;
  // Responses that were sent on a stream and not read yet. Beyond this limit its watchers get no
  // events. If all streams together exceed sent_bytes_max, the limit of each stream is
  // stream_bytes_min. sent_bytes_max is also the limit of EventMemory.
  size_t stream_bytes_max = 4 << 20;
  size_t stream_bytes_min = 64 << 10;
  size_t sent_bytes_max = 256 << 20;
  // The approximate size above which a response is split (WatchFanout), and the approximate size of
  // the changes of a round.
  size_t response_bytes = 1 << 20;
  size_t part_bytes = 1 << 20;
  // Up to this size, a watcher gets a copy of its events, and does not wait for room.
  size_t copied_bytes_max = 4 << 10;
  // The encoded events of a round. A revision with more for one watcher is large (Lane).
  size_t round_bytes = 4 << 20;
  // A watcher is cancelled at a revision that has more for it.
  size_t revision_bytes_max = 512 << 20;
  // While others wait for room, a stream has this time to read its responses, plus what they take
  // at this rate. Then it is ended.
  base::Duration read_patience = std::chrono::seconds(5);
  size_t read_bytes_per_second = 256 << 10;
  // Calls of List that wait for the watch thread.
  size_t listings_max = 64;
  base::Duration progress_interval = std::chrono::minutes(10);
  // For the random delay that is added to progress_interval, up to a tenth of it.
  uint64_t random_seed = 0;
};

class WatchHub final : public ChangeObserver, private WatchFanout::Output {
 public:
  using RaftTerm = std::function<uint64_t()>;

  // `reader` must outlive this object. Its state must be at the newest revision.
  WatchHub(const WatchHubOptions& options, const ChangeReader* reader, RaftTerm raft_term);

  // Opens a stream without watchers. Call Close when the client has disconnected.
  std::shared_ptr<WatchStream> Open(std::shared_ptr<WatchSink> sink);
  // Queues a request. Requests are answered through the sink, in order. Errors: ResourceExhausted
  // if too many requests are pending; the request is then dropped. `held` is kept while it waits.
  absl::Status Request(const std::shared_ptr<WatchStream>& stream,
                       etcdserverpb::WatchRequest request,
                       std::shared_ptr<const void> held = nullptr);
  // Call this when all responses on the stream have been sent.
  void Drained(const std::shared_ptr<WatchStream>& stream);
  void Close(const std::shared_ptr<WatchStream>& stream);
  // Ends all streams.
  void EndAll(absl::Status why);

  // Calls `done` on the watch thread with the watchers of `key`, after the changes that were passed
  // to the hub before. Returns false, and does not call it, if too many wait or after Stop.
  using Listed = std::function<void(const WatcherList& list)>;
  bool List(std::string key, size_t entries_max, Listed done);

  bool wanted() const override { return open_streams_.load() > 0; }
  void OnChanges(ChangeBatch batch) override;
  // Cancels the watchers whose clients have lost the right to their keys.
  void OnRights() override;
  void OnInstall(int64_t revision_before, int64_t revision) override;

  // Does all pending work. True if Turn should be called again at once.
  bool Turn(base::TimePoint now);
  // When Turn must be called, if nothing happens before.
  base::TimePoint next_due() const { return next_due_; }

  // Starts the watch thread. The simulator calls Turn instead. `clock` must outlive Stop.
  void Start(const base::Clock* clock);
  // Returns when the watch thread has ended.
  void Stop();

  // For metrics. Threads: any.
  struct Usage {
    size_t streams = 0;
    size_t watchers = 0;
    // Watchers that are catching up from disk.
    size_t behind = 0;
    // The memory of changes and requests that wait for the watch thread, and of responses that
    // clients have not read.
    size_t waiting_bytes = 0;
    size_t unread_bytes = 0;
  };
  Usage usage() const;
  size_t watchers() const { return watchers_.load(std::memory_order_relaxed); }

 private:
  struct Listing {
    std::string key;
    size_t entries_max = 0;
    Listed done;
  };
  struct Item {
    enum class Kind : uint8_t {
      kChanges,
      kRequest,
      kNewest,
      kDrained,
      kClosed,
      kEndAll,
      kInstalled,
      kRights,
      kListing
    };
    Kind kind = Kind::kChanges;
    // For kChanges. If after() equals through(), the changes up to there were dropped because of
    // the memory limit.
    ChangeBatch changes;
    std::shared_ptr<WatchStream> stream;
    WaitingRequest request;
    absl::Status why;
    std::unique_ptr<Listing> listing;
    // For kInstalled and kNewest.
    int64_t revision = 0;
    bool went_back = false;
  };
  struct TooLarge {
    WatchStream* stream = nullptr;
    int64_t watch_id = 0;
    int64_t revision = 0;
  };

  void Handle(Item* item);
  void Live(std::vector<ChangeBatch> batches);
  // Continues after `revision` without sending the changes before it. Watchers that miss some of
  // them catch up.
  void SkipTo(int64_t revision);
  void CatchUp();
  void ListNext();

  // Serves the waiting requests in order, until one needs AwaitNewest. The first `covered` have had
  // it, and their watches begin no later than `revision` + 1.
  void ServeWaiting(const std::shared_ptr<WatchStream>& stream, size_t covered, int64_t revision);
  void Serve(WatchStream* stream, const etcdserverpb::WatchRequest& request, int64_t revision_max);
  void Create(WatchStream* stream, const etcdserverpb::WatchCreateRequest& request,
              int64_t revision_max);
  // `reason` may be empty.
  void Cancel(WatchStream* stream, int64_t watch_id, const std::string& reason);
  // The client must read its keys again, and can then watch from `compact_revision` or later.
  void CancelCompacted(Watcher* watcher, int64_t compact_revision, const std::string& reason);
  void CancelDenied();
  void TellProgress(WatchStream* stream);
  void NotifyProgress();
  void ArmProgress(WatchStream* stream);

  // The functions of WatchFanout::Output.
  void FillHeader(int64_t revision, etcdserverpb::ResponseHeader* header) const override;
  void SendEvents(WatchStream* stream, std::string response) override;
  void SendEvents(WatchStream* stream, SharedResponse response) override;
  void OnNoRoom(WatchStream* stream, Lane lane) override;
  void OnTooLarge(const Watcher& watcher, int64_t revision) override;

  void SendCopy(WatchStream* stream, std::string response);
  void SendControl(WatchStream* stream, etcdserverpb::WatchResponse response);
  // `queued`: what the sink reports, after it got a copy of size `copied`.
  void Count(WatchStream* stream, size_t queued, size_t copied = 0);
  bool HasTooMuchQueued(const WatchStream& stream) const;
  void MarkFilled(WatchStream* stream);
  // Does what had to wait for the end of a round: marks streams as full, and cancels watchers.
  void SettleRound();
  // Continues the streams that have room now. If others remain, ends those that keep it from them.
  void GiveTurns();
  bool AnyAwaitsRoom() const { return !awaiting_[0].empty() || !awaiting_[1].empty(); }
  void SetFull(WatchStream* stream, bool full);
  // The watcher is no longer synced: it catches up from `next_revision` on.
  void FallBack(Watcher* watcher, int64_t next_revision);
  void Remove(Watcher* watcher);
  void End(WatchStream* stream, const absl::Status& why);
  void EndEach(const absl::Status& why);

  const WatchHubOptions options_;
  const ChangeReader* const reader_;
  const RaftTerm raft_term_;
  const std::shared_ptr<EventMemory> memory_;
  base::BatchQueue<Item> inbox_;
  std::atomic<size_t> change_bytes_{0};
  std::atomic<size_t> request_bytes_{0};
  std::atomic<size_t> open_streams_{0};
  std::atomic<size_t> watchers_{0};
  std::atomic<size_t> listings_waiting_{0};
  // Copies of the watch thread's numbers, for usage().
  std::atomic<size_t> behind_{0};
  std::atomic<size_t> unread_copies_{0};

  // Used by the watch thread only.
  base::Random random_;
  WatchFanout fanout_;
  WatchCatchup catchup_;
  // Synced watchers have got all changes up to here.
  int64_t live_revision_;
  std::set<std::shared_ptr<WatchStream>> streams_;
  std::set<std::pair<base::TimePoint, WatchStream*>> progress_;
  // The sum of WatchStream::queued_copies.
  size_t copied_bytes_ = 0;
  std::vector<WatchStream*> filled_;
  std::vector<TooLarge> too_large_;
  // The streams that wait for room, by Lane.
  std::array<std::set<WatchStream*>, 2> awaiting_;
  // The beginning of this turn.
  base::TimePoint now_;
  base::TimePoint slow_streams_due_;
  std::deque<Listing> listings_;
  base::TimePoint next_due_ = base::kForever;

  base::NamedThread thread_;
};

}  // namespace store
