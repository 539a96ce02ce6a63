// SPDX-License-Identifier: Apache-2.0

#include "store/watch/watch_hub.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "store/format/errors.h"
#include "store/format/keys.h"
#include "store/watch/new_watcher.h"

namespace store {
namespace {

using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchRequest;
using etcdserverpb::WatchResponse;

// The approximate memory use of a request besides its own size.
constexpr size_t kRequestOverhead = 256;
// The watch id in responses for a whole stream, as in etcd.
constexpr int64_t kNoWatchId = -1;
// The transport frees memory piece by piece, and reports only an empty queue. So the hub looks this
// often while streams wait for room.
constexpr base::Duration kRoomInterval = std::chrono::milliseconds(50);



}  // namespace

WatchHub::WatchHub(const WatchHubOptions& options, const ChangeReader* reader, RaftTerm raft_term)
    : options_(options),
      reader_(reader),
      raft_term_(std::move(raft_term)),
      memory_(std::make_shared<EventMemory>(options.sent_bytes_max)),
      random_(options.random_seed),
      fanout_({.response_bytes = options.response_bytes,
               .copied_bytes_max = options.copied_bytes_max,
               .round_bytes = options.round_bytes,
               .revision_bytes_max = options.revision_bytes_max},
              reader, memory_, this),
      catchup_(reader, &fanout_, options.part_bytes,
               [this](Watcher* watcher, int64_t compact_revision) {
                 CancelCompacted(watcher, compact_revision, "");
               }),
      live_revision_(reader->revision()) {}

std::shared_ptr<WatchStream> WatchHub::Open(std::shared_ptr<WatchSink> sink) {
  // Count the stream before its first watcher reads its start revision. From now on all changes are
  // sent to the inbox.
  open_streams_.fetch_add(1);
  return std::make_shared<WatchStream>(std::move(sink));
}

absl::Status WatchHub::Request(const std::shared_ptr<WatchStream>& stream, WatchRequest request,
                               std::shared_ptr<const void> held) {
  const size_t bytes = request.ByteSizeLong() + kRequestOverhead;
  const size_t of_stream = stream->request_bytes.fetch_add(bytes) + bytes;
  const size_t of_all = request_bytes_.fetch_add(bytes) + bytes;
  if (of_stream > options_.stream_request_bytes_max || of_all > options_.request_bytes_max) {
    stream->request_bytes.fetch_sub(bytes);
    request_bytes_.fetch_sub(bytes);
    return absl::ResourceExhaustedError("datum: too many requests wait on the watch stream");
  }
  Item item;
  item.kind = Item::Kind::kRequest;
  item.stream = stream;
  item.request = {std::make_unique<WatchRequest>(std::move(request)), std::move(held)};
  inbox_.Push(std::move(item));
  return absl::OkStatus();
}

void WatchHub::Drained(const std::shared_ptr<WatchStream>& stream) {
  stream->drains.fetch_add(1, std::memory_order_relaxed);
  if (stream->drain_queued.exchange(true)) return;
  Item item;
  item.kind = Item::Kind::kDrained;
  item.stream = stream;
  inbox_.Push(std::move(item));
}

void WatchHub::Close(const std::shared_ptr<WatchStream>& stream) {
  Item item;
  item.kind = Item::Kind::kClosed;
  item.stream = stream;
  inbox_.Push(std::move(item));
}

void WatchHub::EndAll(absl::Status why) {
  Item item;
  item.kind = Item::Kind::kEndAll;
  item.why = std::move(why);
  inbox_.Push(std::move(item));
}

bool WatchHub::List(std::string key, size_t entries_max, Listed done) {
  Item item;
  item.kind = Item::Kind::kListing;
  item.listing = std::make_unique<Listing>(Listing{std::move(key), entries_max, std::move(done)});
  if (listings_waiting_.fetch_add(1) < options_.listings_max && inbox_.TryPush(&item)) return true;
  listings_waiting_.fetch_sub(1);
  return false;
}

void WatchHub::OnRights() {
  Item item;
  item.kind = Item::Kind::kRights;
  inbox_.Push(std::move(item));
}

void WatchHub::OnChanges(ChangeBatch batch) {
  Item item;
  const size_t bytes = batch.bytes();
  if (change_bytes_.fetch_add(bytes) + bytes > options_.change_bytes_max) {
    change_bytes_.fetch_sub(bytes);
    batch = ChangeBatch(batch.through());
    change_bytes_.fetch_add(batch.bytes());
  }
  item.changes = std::move(batch);
  inbox_.Push(std::move(item));
}

void WatchHub::OnInstall(int64_t revision_before, int64_t revision) {
  Item item;
  item.kind = Item::Kind::kInstalled;
  item.revision = revision;
  item.went_back = revision < revision_before;
  inbox_.Push(std::move(item));
}

void WatchHub::Start(const base::Clock* clock) {
  thread_.Start("watch", [this, clock] {
    while (!inbox_.closed()) {
      if (!Turn(clock->Now())) inbox_.Wait(next_due_);
    }
  });
}

void WatchHub::Stop() {
  inbox_.Close();
  thread_.Join();
}

bool WatchHub::Turn(base::TimePoint now) {
  now_ = now;
  std::vector<ChangeBatch> batches;
  // A request may put the answer of AwaitNewest into the inbox, for the next turn.
  bool had_requests = false;
  for (Item& item : inbox_.TakeNow()) {
    had_requests |=
        item.stream != nullptr && !item.stream->ended && item.kind != Item::Kind::kDrained;
    if (item.kind == Item::Kind::kChanges) {
      change_bytes_.fetch_sub(item.changes.bytes());
      batches.push_back(std::move(item.changes));
      continue;
    }
    Live(std::exchange(batches, {}));
    Handle(&item);
  }
  Live(std::move(batches));
  GiveTurns();
  CatchUp();
  NotifyProgress();
  if (AnyAwaitsRoom()) next_due_ = std::min(next_due_, now + kRoomInterval);
  ListNext();
  behind_.store(catchup_.size(), std::memory_order_relaxed);
  unread_copies_.store(copied_bytes_, std::memory_order_relaxed);
  return !catchup_.idle() || !listings_.empty() || had_requests;
}

WatchHub::Usage WatchHub::usage() const {
  return {.streams = open_streams_,
          .watchers = watchers_,
          .behind = behind_,
          .waiting_bytes = change_bytes_ + request_bytes_,
          .unread_bytes = unread_copies_ + memory_->bytes()};
}

void WatchHub::Handle(Item* item) {
  WatchStream* const stream = item->stream.get();
  switch (item->kind) {
    case Item::Kind::kChanges:
      break;
    case Item::Kind::kRequest:
      if (!stream->ended) streams_.insert(item->stream);
      stream->waiting.push_back(std::move(item->request));
      if (stream->awaited == 0) ServeWaiting(item->stream, 0, 0);
      break;
    case Item::Kind::kNewest:
      // With this code, the client watches on another member.
      if (!item->why.ok()) End(stream, absl::UnavailableError(item->why.message()));
      ServeWaiting(item->stream, std::exchange(stream->awaited, 0), item->revision);
      break;
    case Item::Kind::kDrained:
      stream->drain_queued.store(false);
      Count(stream, 0);
      SetFull(stream, false);
      break;
    case Item::Kind::kClosed:
      End(stream, absl::OkStatus());
      streams_.erase(item->stream);
      open_streams_.fetch_sub(1);
      break;
    case Item::Kind::kEndAll:
      EndEach(item->why);
      break;
    case Item::Kind::kRights:
      CancelDenied();
      break;
    case Item::Kind::kListing:
      listings_.push_back(std::move(*item->listing));
      break;
    case Item::Kind::kInstalled:
      if (item->went_back) {
        EndEach(
            absl::UnavailableError("datum: this member's state was lost; watch on another member"));
        live_revision_ = item->revision;
      }
      SkipTo(item->revision);
      CancelDenied();
      break;
  }
}

void WatchHub::Live(std::vector<ChangeBatch> batches) {
  std::vector<ChangeBatch> round;
  size_t round_bytes = 0;
  const auto wants = [&](Watcher* watcher, int64_t revision) {
    if (!watcher->synced || watcher->next_revision > revision) return false;
    if (!watcher->stream->full) return true;
    FallBack(watcher, revision);
    return false;
  };
  const auto left_out = [&](Watcher* watcher, int64_t revision) { FallBack(watcher, revision); };
  const auto send = [&] {
    if (round.empty()) return;
    const int64_t through = round.back().through();
    absl::Status read;
    for (size_t i = 0; i < round.size() && read.ok(); ++i) read = fanout_.Collect(round[i], wants);
    round.clear();
    round_bytes = 0;
    live_revision_ = through;
    if (!read.ok()) {
      fanout_.Drop();
      return EndEach(absl::UnavailableError(read.message()));
    }
    fanout_.Send(left_out);
    SettleRound();
  };
  for (ChangeBatch& batch : batches) {
    // Limits the size of a round, because a stream is marked as full only at the end of a round.
    if (round_bytes >= options_.part_bytes) send();
    const int64_t passed = round.empty() ? live_revision_ : round.back().through();
    // Already covered by an installed snapshot, or applied before the first watcher started.
    if (batch.through() <= passed) continue;
    if (batch.after() > passed) {
      send();
      SkipTo(batch.after());
      if (batch.through() <= live_revision_) continue;
    }
    round_bytes += batch.bytes();
    round.push_back(std::move(batch));
  }
  send();
}

void WatchHub::SkipTo(int64_t revision) {
  if (revision <= live_revision_) return;
  const int64_t next = live_revision_ + 1;
  live_revision_ = revision;
  for (const auto& stream : streams_) {
    for (const auto& [id, watcher] : stream->watchers) {
      if (!watcher->synced || watcher->next_revision > revision) continue;
      FallBack(watcher.get(), std::max(watcher->next_revision, next));
    }
  }
}

void WatchHub::CatchUp() {
  if (catchup_.idle()) return;
  const absl::Status served = catchup_.Step(live_revision_);
  // The clients get Unavailable, because another member may be able to read the changes.
  if (!served.ok()) EndEach(absl::UnavailableError(served.message()));
  SettleRound();
}

// One in each turn. A listing visits the same watchers as a change of its key, so it delays the
// next changes no more than that would.
void WatchHub::ListNext() {
  if (listings_.empty()) return;
  const Listing& listing = listings_.front();
  listing.done(ListWatchers(fanout_.index(), listing.key, live_revision_, listing.entries_max));
  listings_.pop_front();
  listings_waiting_.fetch_sub(1);
}

void WatchHub::ServeWaiting(const std::shared_ptr<WatchStream>& stream, size_t covered,
                            int64_t revision) {
  const auto on_newest = [this, stream](const absl::StatusOr<int64_t>& newest) {
    Item item;
    item.kind = Item::Kind::kNewest;
    item.stream = stream;
    item.why = newest.status();
    item.revision = newest.value_or(0);
    inbox_.Push(std::move(item));
  };
  for (size_t served = 0; !stream->waiting.empty(); ++served) {
    const WatchRequest& request = *stream->waiting.front().request;
    // On a member that lags, "from now on" would otherwise begin in the client's past.
    const bool begins_now = request.has_create_request() &&
                            request.create_request().start_revision() == 0 &&
                            !base::Planted("watch-begins-in-the-past");
    if (begins_now && served >= covered && !stream->ended && stream->sink->AwaitNewest(on_newest)) {
      stream->awaited = stream->waiting.size();
      return;
    }
    const size_t bytes = request.ByteSizeLong() + kRequestOverhead;
    stream->request_bytes.fetch_sub(bytes);
    request_bytes_.fetch_sub(bytes);
    if (!stream->ended)
      Serve(stream.get(), request, begins_now && served < covered ? revision : INT64_MAX);
    stream->waiting.pop_front();
  }
}

void WatchHub::Serve(WatchStream* stream, const WatchRequest& request, int64_t revision_max) {
  switch (request.request_union_case()) {
    case WatchRequest::kCreateRequest:
      return Create(stream, request.create_request(), revision_max);
    case WatchRequest::kCancelRequest:
      return Cancel(stream, request.cancel_request().watch_id(), "");
    case WatchRequest::kProgressRequest:
      return TellProgress(stream);
    case WatchRequest::REQUEST_UNION_NOT_SET:
      return;
  }
}

void WatchHub::Create(WatchStream* stream, const WatchCreateRequest& request,
                      int64_t revision_max) {
  WatchResponse created;
  created.set_created(true);
  // The first watcher does not need the changes that were applied before it started.
  if (watchers() == 0) live_revision_ = std::max(live_revision_, reader_->revision());
  const int64_t newest = std::min(reader_->revision(), revision_max);
  FillHeader(newest, created.mutable_header());
  std::string refusal = RefusalOfWatcher(*stream, request, watchers(), options_.watchers_max);
  const size_t bytes = MemoryOfWatcher(WatchedKey(request), request.range_end());
  if (refusal.empty()) refusal = stream->sink->Claim(bytes);
  if (!refusal.empty()) {
    created.set_watch_id(kNoWatchId);
    created.set_canceled(true);
    created.set_cancel_reason(refusal);
    return SendControl(stream, std::move(created));
  }
  int64_t id = request.watch_id();
  if (id == 0) {
    while (stream->watchers.contains(stream->next_id)) ++stream->next_id;
    id = stream->next_id++;
  }
  std::unique_ptr<Watcher> watcher = NewWatcher(stream, id, request, newest);
  if (watcher->progress_notify && stream->progress_due == base::kForever) ArmProgress(stream);
  created.set_watch_id(id);
  SendControl(stream, std::move(created));
  if (stream->ended) return stream->sink->Release(bytes);
  Watcher* const added = watcher.get();
  stream->watchers.emplace(id, std::move(watcher));
  watchers_.fetch_add(1, std::memory_order_relaxed);
  fanout_.index().Add(added);
  if (added->next_revision > live_revision_ + 1) {
    added->future_start = added->next_revision;
    stream->future_starts.insert(added->future_start);
  }
  if (added->next_revision <= live_revision_) FallBack(added, added->next_revision);
}

void WatchHub::CancelDenied() {
  for (const auto& stream : streams_) {
    std::vector<std::pair<int64_t, std::string>> denied;
    for (const auto& [id, watcher] : stream->watchers) {
      std::string reason =
          stream->sink->WhyDenied(watcher->key, watcher->range_end, /*running=*/true);
      if (!reason.empty()) denied.emplace_back(id, std::move(reason));
    }
    for (const auto& [id, reason] : denied) Cancel(stream.get(), id, reason);
  }
}

void WatchHub::Cancel(WatchStream* stream, int64_t watch_id, const std::string& reason) {
  const auto found = stream->watchers.find(watch_id);
  if (found == stream->watchers.end()) return;
  Remove(found->second.get());
  WatchResponse gone;
  FillHeader(reader_->revision(), gone.mutable_header());
  gone.set_watch_id(watch_id);
  gone.set_canceled(true);
  gone.set_cancel_reason(reason);
  SendControl(stream, std::move(gone));
}

void WatchHub::CancelCompacted(Watcher* watcher, int64_t compact_revision,
                               const std::string& reason) {
  WatchResponse gone;
  FillHeader(0, gone.mutable_header());
  gone.set_watch_id(watcher->id);
  gone.set_canceled(true);
  gone.set_compact_revision(compact_revision);
  gone.set_cancel_reason(reason);
  WatchStream* const stream = watcher->stream;
  Remove(watcher);
  SendControl(stream, std::move(gone));
}

void WatchHub::TellProgress(WatchStream* stream) {
  // A progress response for the whole stream is allowed only if it is true for all its watchers, as
  // in etcd.
  if (stream->watchers.empty() || stream->unsynced > 0) return;
  // A look at each watcher would let a few bytes of requests keep this thread busy.
  const std::multiset<int64_t>& starts = stream->future_starts;
  if (!starts.empty() && *starts.rbegin() > live_revision_ + 1) return;
  WatchResponse progress;
  int64_t revision = live_revision_;
  if (base::Planted("watch-progress-ahead")) revision = reader_->revision() + 1;
  FillHeader(revision, progress.mutable_header());
  progress.set_watch_id(kNoWatchId);
  SendControl(stream, std::move(progress));
}

void WatchHub::NotifyProgress() {
  while (!progress_.empty() && progress_.begin()->first <= now_) {
    WatchStream* const stream = progress_.begin()->second;
    progress_.erase(progress_.begin());
    for (const auto& [id, watcher] : stream->watchers) {
      if (!watcher->progress_notify) continue;
      const bool can = watcher->synced && watcher->next_revision <= live_revision_ + 1;
      if (std::exchange(watcher->heard, false) || !can || stream->full) continue;
      WatchResponse progress;
      FillHeader(live_revision_, progress.mutable_header());
      progress.set_watch_id(id);
      SendCopy(stream, progress.SerializeAsString());
    }
    ArmProgress(stream);
  }
  next_due_ = progress_.empty() ? base::kForever : progress_.begin()->first;
}

void WatchHub::ArmProgress(WatchStream* stream) {
  const auto jitter = random_.Below(static_cast<uint64_t>(options_.progress_interval.count()) / 10);
  stream->progress_due = now_ + options_.progress_interval + base::Duration(jitter);
  progress_.emplace(stream->progress_due, stream);
  next_due_ = progress_.begin()->first;
}

void WatchHub::SendEvents(WatchStream* stream, std::string response) {
  SendCopy(stream, std::move(response));
  if (HasTooMuchQueued(*stream)) MarkFilled(stream);
}

void WatchHub::SendEvents(WatchStream* stream, SharedResponse response) {
  stream->unread = response.charge;
  Count(stream, stream->sink->SendShared(std::move(response)));
  stream->read_due = now_ + options_.read_patience +
                     std::chrono::seconds(stream->queued / options_.read_bytes_per_second);
  if (HasTooMuchQueued(*stream)) MarkFilled(stream);
}

void WatchHub::OnNoRoom(WatchStream* stream, Lane lane) {
  awaiting_[static_cast<size_t>(lane)].insert(stream);
  MarkFilled(stream);
}

void WatchHub::OnTooLarge(const Watcher& watcher, int64_t revision) {
  too_large_.push_back({watcher.stream, watcher.id, revision});
}

bool WatchHub::HasTooMuchQueued(const WatchStream& stream) const {
  const bool scarce = copied_bytes_ + memory_->bytes() > options_.sent_bytes_max;
  return stream.queued > (scarce ? options_.stream_bytes_min : options_.stream_bytes_max);
}

// A watcher that has got a part of the round also gets the rest. The other watchers of the stream
// wait.
void WatchHub::MarkFilled(WatchStream* stream) {
  if (!std::exchange(stream->filled, true)) filled_.push_back(stream);
}

void WatchHub::SettleRound() {
  for (WatchStream* stream : std::exchange(filled_, {})) {
    stream->filled = false;
    if (!stream->ended) SetFull(stream, true);
  }
  for (const auto& [stream, watch_id, revision] : std::exchange(too_large_, {})) {
    if (stream->ended) continue;
    const std::string reason =
        absl::StrCat("datum: the events of revision ", revision, " are larger than max (",
                     options_.revision_bytes_max,
                     " bytes); watch fewer keys or without prev_kv, or raise --memory-bytes");
    LOG_EVERY_T(WARNING, 1) << "watch cancelled peer=" << stream->sink->client().address
                            << " cause=" << base::Quoted(reason);
    // After any other error, clients would ask for the same revision again.
    CancelCompacted(stream->watchers.at(watch_id).get(), revision + 1, reason);
  }
}

void WatchHub::GiveTurns() {
  for (const Lane lane : {Lane::kUsual, Lane::kLarge}) {
    if (!memory_->HasRoom(lane)) continue;
    // All at once, so that those at the same revision share it.
    for (WatchStream* stream : std::exchange(awaiting_[static_cast<size_t>(lane)], {})) {
      if (!HasTooMuchQueued(*stream)) SetFull(stream, false);
    }
  }
  if (!AnyAwaitsRoom() || now_ < slow_streams_due_) return;
  slow_streams_due_ = now_ + kRoomInterval;
  for (const auto& stream : streams_) {
    if (stream->ended || now_ < stream->read_due || stream->unread.expired()) continue;
    LOG_EVERY_T(WARNING, 1) << "watch stream ended peer=" << stream->sink->client().address
                            << " unread_bytes=" << stream->queued;
    End(stream.get(), absl::UnavailableError("datum: the client does not read its events, and "
                                             "others wait for their memory"));
  }
}

void WatchHub::SendCopy(WatchStream* stream, std::string response) {
  const size_t bytes = response.size();
  Count(stream, stream->sink->Send(std::move(response)), bytes);
}

// Control responses may exceed the limit for events, but only up to twice the stream's limit. A
// large revision in the queue is no sign of a client that does not read.
void WatchHub::SendControl(WatchStream* stream, WatchResponse response) {
  if (stream->ended) return;
  SendCopy(stream, response.SerializeAsString());
  if (stream->queued_copies <= 2 * options_.stream_bytes_max) return;
  End(stream, absl::ResourceExhaustedError("datum: the client does not read its watch stream"));
}

void WatchHub::Count(WatchStream* stream, size_t queued, size_t copied) {
  copied_bytes_ -= stream->queued_copies;
  stream->queued = queued;
  stream->queued_copies = std::min(queued, stream->queued_copies + copied);
  copied_bytes_ += stream->queued_copies;
}

void WatchHub::SetFull(WatchStream* stream, bool full) {
  if (stream->full == full) return;
  stream->full = full;
  if (stream->unsynced == 0) return;
  for (const auto& [id, watcher] : stream->watchers) {
    if (watcher->synced) continue;
    if (full) {
      catchup_.Remove(watcher.get());
    } else {
      catchup_.Add(watcher.get());
    }
  }
}

void WatchHub::FallBack(Watcher* watcher, int64_t next_revision) {
  CHECK(watcher->synced);
  watcher->synced = false;
  watcher->next_revision = next_revision;
  ++watcher->stream->unsynced;
  if (!watcher->stream->full) catchup_.Add(watcher);
}

void WatchHub::Remove(Watcher* watcher) {
  WatchStream* const stream = watcher->stream;
  fanout_.index().Remove(watcher);
  if (!watcher->synced) {
    --stream->unsynced;
    if (!stream->full) catchup_.Remove(watcher);
  }
  watchers_.fetch_sub(1, std::memory_order_relaxed);
  if (watcher->future_start != 0) stream->future_starts.extract(watcher->future_start);
  stream->sink->Release(MemoryOfWatcher(watcher->key, watcher->range_end));
  stream->watchers.erase(watcher->id);
}

void WatchHub::End(WatchStream* stream, const absl::Status& why) {
  if (std::exchange(stream->ended, true)) return;
  while (!stream->watchers.empty()) Remove(stream->watchers.begin()->second.get());
  if (stream->progress_due != base::kForever) progress_.erase({stream->progress_due, stream});
  for (auto& streams : awaiting_) streams.erase(stream);
  Count(stream, 0);
  stream->sink->End(why);
}

void WatchHub::EndEach(const absl::Status& why) {
  for (const auto& stream : streams_) End(stream.get(), why);
}

void WatchHub::FillHeader(int64_t revision, etcdserverpb::ResponseHeader* header) const {
  header->set_cluster_id(options_.cluster_id);
  header->set_member_id(options_.member_id);
  header->set_revision(revision);
  header->set_raft_term(raft_term_());
}

}  // namespace store
