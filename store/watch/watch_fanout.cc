// SPDX-License-Identifier: Apache-2.0

#include "store/watch/watch_fanout.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/canary.h"
#include "base/status.h"
#include "glog/logging.h"

namespace store {
namespace {

// The capacity that is kept between rounds. One round may have a million watchers.
constexpr size_t kDeliveriesKept = 1 << 14;

// Must come before the response is queued. Otherwise its drain could be missed, and the watcher
// would seem to be behind until its next event.
void NoteQueued(Watcher* watcher, int64_t first_revision) {
  const uint64_t drains = watcher->stream->drains.load(std::memory_order_relaxed);
  if (std::exchange(watcher->queued_at_drain, drains) != drains) {
    watcher->queued_from = first_revision;
  }
}

}  // namespace

absl::Status WatchFanout::Collect(const ChangeBatch& batch, Wants wants) {
  for (size_t i = 0; i < batch.size(); ++i) {
    const Revision revision = batch.revision(i);
    ASSIGN_OR_RETURN(const Change change, batch.Decode(i));
    matched_.clear();
    index_.Match(change.key, [&](Watcher* watcher) {
      if (!wants(watcher, revision.main) || watcher->Filters(change.kind)) return;
      Match(watcher, revision.main);
    });
    if (finisher_ != nullptr) KeepWithFinisher(revision.main);
    if (!matched_.empty()) RETURN_IF_ERROR(AddToMatched(revision, change));
  }
  return absl::OkStatus();
}

void WatchFanout::Match(Watcher* watcher, int64_t revision) {
  if (watcher->delivery == Watcher::kNoDelivery) {
    watcher->delivery = deliveries_.size();
    deliveries_.emplace_back().watcher = watcher;
    deliveries_.back().first_revision = revision;
  }
  Delivery& delivery = deliveries_[watcher->delivery];
  if (delivery.stop != Stop::kNone) return;
  if (delivery.revision != revision) {
    delivery.whole = {delivery.bytes, delivery.revision};
    delivery.revision = revision;
  }
  matched_.push_back(watcher);
}

void WatchFanout::KeepWithFinisher(int64_t revision) {
  const bool is_encoded = revision == last_revision_ &&
                          std::find(matched_.begin(), matched_.end(), finisher_) != matched_.end();
  const size_t next = events_[finisher_->previous].bytes();
  std::erase_if(matched_, [&](const Watcher* watcher) {
    Delivery& delivery = deliveries_[watcher->delivery];
    const bool adjoins = delivery.runs.empty() || delivery.runs.back().end == next;
    if (is_encoded && watcher->previous == finisher_->previous && adjoins) return false;
    delivery.stop = Stop::kRoundIsFull;
    return true;
  });
}

absl::Status WatchFanout::AddToMatched(Revision revision, const Change& change) {
  std::array<std::optional<Run>, 2> encoded;
  for (const Watcher* watcher : matched_) {
    std::optional<Run>& event = encoded[watcher->previous];
    if (!event.has_value()) {
      ASSIGN_OR_RETURN(event, events_[watcher->previous].Add(revision, change));
    }
    Append(*event, &deliveries_[watcher->delivery]);
  }
  const size_t used = events_[0].bytes() + events_[1].bytes() + run_bytes_;
  if (finisher_ == nullptr && used > limits_.round_bytes) {
    // The watcher with the most events is the likeliest to cover the others.
    finisher_ = *std::max_element(matched_.begin(), matched_.end(), [&](auto* left, auto* right) {
      return deliveries_[left->delivery].revision_bytes() <
             deliveries_[right->delivery].revision_bytes();
    });
    last_revision_ = revision.main;
  }
  return absl::OkStatus();
}

void WatchFanout::Append(Run event, Delivery* delivery) {
  const bool fragments = delivery->watcher->fragment;
  const size_t body = delivery->bytes - (delivery->cuts.empty() ? 0 : delivery->cuts.back().bytes);
  if (body > 0 && body + (fragments ? event.bytes() : 0) >= limits_.response_bytes) {
    if (delivery->revision_bytes() == 0) {
      delivery->cuts.push_back(delivery->whole);
    } else if (fragments) {
      delivery->cuts.push_back({delivery->bytes, delivery->revision, /*more_fragments=*/true});
    }
  } else if (base::Planted("watch-revision-split") && delivery->revision_bytes() > 0) {
    delivery->cuts.push_back({delivery->bytes, delivery->revision});
  }

  if (!delivery->runs.empty() && delivery->runs.back().end == event.begin) {
    delivery->runs.back().end = event.end;
  } else {
    if (!delivery->runs.empty()) run_bytes_ += sizeof(Run);
    delivery->runs.push_back(event);
  }
  delivery->bytes += event.bytes();

  if (delivery->revision_bytes() > limits_.revision_bytes_max) {
    delivery->stop = Stop::kTooLarge;
  } else if (delivery->revision_bytes() > limits_.round_bytes && delivery->lane == Lane::kUsual) {
    if (memory_->HasRoom(Lane::kLarge)) {
      delivery->lane = Lane::kLarge;
    } else {
      delivery->stop = Stop::kNoRoom;
    }
  }
}

void WatchFanout::Send(LeftOut left_out) {
  for (Delivery& delivery : deliveries_) Deliver(&delivery, left_out);
  Drop();
}

void WatchFanout::Drop() {
  for (const Delivery& delivery : deliveries_) delivery.watcher->delivery = Watcher::kNoDelivery;
  deliveries_.clear();
  if (deliveries_.capacity() > kDeliveriesKept) deliveries_.shrink_to_fit();
  for (WatchEvents& events : events_) events.EndRound();
  run_bytes_ = 0;
  finisher_ = nullptr;
}

void WatchFanout::Deliver(Delivery* delivery, LeftOut left_out) {
  Watcher* const watcher = delivery->watcher;
  if (watcher->stream->filled) return left_out(watcher, delivery->first_revision);
  const bool stopped = delivery->stop != Stop::kNone;
  const Cut end = stopped ? delivery->whole : Cut{delivery->bytes, delivery->revision};
  if (end.bytes > limits_.copied_bytes_max && !memory_->HasRoom(delivery->lane)) {
    output_->OnNoRoom(watcher->stream, delivery->lane);
    return left_out(watcher, delivery->first_revision);
  }
  if (end.bytes > 0) {
    std::erase_if(delivery->cuts, [&](const Cut& cut) { return cut.bytes >= end.bytes; });
    SendResponses(delivery, end);
  }
  if (delivery->stop == Stop::kNoRoom) output_->OnNoRoom(watcher->stream, Lane::kLarge);
  if (delivery->stop == Stop::kTooLarge) output_->OnTooLarge(*watcher, delivery->revision);
  if (stopped) left_out(watcher, delivery->revision);
}

void WatchFanout::SendResponses(Delivery* delivery, const Cut& end) {
  Watcher* const watcher = delivery->watcher;
  WatchEvents& events = events_[watcher->previous];
  auto run = delivery->runs.begin();
  size_t sent = 0;
  int64_t first_revision = delivery->first_revision;
  const auto send_up_to = [&](const Cut& cut) {
    response_runs_.clear();
    while (sent < cut.bytes) {
      if (run->bytes() == 0) ++run;
      const size_t bytes = std::min(run->bytes(), cut.bytes - sent);
      response_runs_.push_back({run->begin, run->begin + bytes});
      run->begin += bytes;
      sent += bytes;
    }
    NoteQueued(watcher, first_revision);
    first_revision = cut.more_fragments ? cut.revision : cut.revision + 1;
    std::string response = Head(*watcher, cut);
    if (end.bytes > limits_.copied_bytes_max) {
      return output_->SendEvents(watcher->stream,
                                 events.Share(std::move(response), response_runs_, delivery->lane));
    }
    for (const Run each : response_runs_) events.Copy(each, &response);
    output_->SendEvents(watcher->stream, std::move(response));
  };
  for (const Cut& cut : delivery->cuts) send_up_to(cut);
  send_up_to(end);
  watcher->heard = true;
}

std::string WatchFanout::Head(const Watcher& watcher, const Cut& cut) const {
  etcdserverpb::WatchResponse head;
  output_->FillHeader(cut.revision, head.mutable_header());
  head.set_watch_id(watcher.id);
  head.set_fragment(cut.more_fragments);
  std::string bytes;
  CHECK(head.SerializeToString(&bytes));
  return bytes;
}

}  // namespace store
