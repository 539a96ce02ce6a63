// SPDX-License-Identifier: Apache-2.0

#include "server/api/election_observer.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <utility>
#include <vector>

#include "base/status.h"
#include "rpc/typed.h"
#include "server/api/bounded_read.h"
#include "server/replica/errors.h"
#include "store/kv/range_encoder.h"

namespace server {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

// No more values are sent while more than this is unread.
constexpr size_t kUnreadBytesMax = store::kSmallAnswerBytes;
// The maximum number of missed values that are sent later. If there are more, only the newest ones
// are sent.
constexpr size_t kReadBackMax = 1000;
constexpr size_t kReadBackBytesMax = 4 << 20;

}  // namespace

// May outlive the stream, because pending callbacks hold references.
class ElectionObserver::Observation final : public std::enable_shared_from_this<Observation> {
 public:
  Observation(const SessionQueue* queue, AnswerMemory* memory, std::shared_ptr<rpc::Stream> stream)
      : session_queue_(queue), memory_(memory), stream_(std::move(stream)) {}

  void Begin(const std::string& bytes) {
    const auto request = rpc::Decode<v3electionpb::LeaderRequest>(bytes);
    absl::Status status = request.status();
    if (status.ok()) status = session_queue_->gate().CheckServed();
    if (!status.ok()) return stream_->Finish(status);
    {
      std::lock_guard lock(mutex_);
      if (begun_) return;
      begun_ = true;
      prefix_ = request->name() + "/";
    }
    session_queue_->gate().Read(
        *stream_, /*serializable=*/false, [self = shared_from_this()](absl::Status ready) {
          auto caller = self->session_queue_->gate().CallerOf(*self->stream_);
          if (ready.ok()) ready = caller.status();
          if (!ready.ok()) return self->stream_->Finish(AsUnknown(ready));
          self->caller_ = *std::move(caller);
          self->ReadAndSend();
        });
  }
  bool begun() {
    std::lock_guard lock(mutex_);
    return begun_;
  }

  void Drained() {
    std::shared_ptr<AnswerMemory::Claim> read;
    {
      std::lock_guard lock(mutex_);
      if (!sending_) read = std::move(claim_);
    }
    if (held_up_.exchange(false)) StartReading();
  }

  void End() {
    std::shared_ptr<AnswerMemory::Claim> unread;
    std::lock_guard lock(mutex_);
    unread = std::move(claim_);
    ended_ = true;
    if (waiting_) session_queue_->waiters().Cancel(waits_for_, ticket_);
    waiting_ = false;
  }

 private:
  // Runs ReadAndSend on a read thread. The apply thread and the transport's threads must not wait
  // for the disk.
  void StartReading() {
    session_queue_->gate().replica().LocalRead(
        [self = shared_from_this()](raft::ReadOutcome outcome) {
          if (outcome == raft::ReadOutcome::kReady) return self->ReadAndSend();
          self->stream_->Finish(AsUnknown(FromRead(outcome)));
        });
  }

  // Only one thread reads and sends at a time. It does not hold the lock, because Write may call
  // Drained or End before it returns.
  void ReadAndSend() {
    {
      std::lock_guard lock(mutex_);
      again_ = true;
      if (reading_) return;
      reading_ = true;
    }
    while (MustReadAgain()) {
      const absl::Status status = ReadAndSendOnce();
      if (!status.ok()) stream_->Finish(AsUnknown(FromStore(status)));
    }
  }

  // True if something may have changed since the last read. If not, this thread stops.
  bool MustReadAgain() {
    std::lock_guard lock(mutex_);
    reading_ = again_ && !ended_;
    again_ = false;
    return reading_;
  }

  absl::Status ReadAndSendOnce() {
    RETURN_IF_ERROR(session_queue_->gate().CheckInCharge());
    if (held_up_ || waits_for_memory_) return absl::OkStatus();
    RangeResponse first;
    RETURN_IF_ERROR(session_queue_->state().Range(caller_, FirstCreatedUnder(prefix_),
                                                  session_queue_->gate().Term(), &first));
    if (first.kvs_size() > 0 && IsNews(first.kvs(0))) SendNewValues(first);
    WaitFor(first.kvs_size() > 0 ? first.kvs(0).key() : prefix_);
    // There was a write meanwhile, perhaps before WaitFor. So read again.
    if (session_queue_->state().revision() == first.header().revision()) return absl::OkStatus();
    std::lock_guard lock(mutex_);
    again_ = true;
    return absl::OkStatus();
  }

  void WaitFor(const std::string& key) {
    std::lock_guard lock(mutex_);
    if (ended_ || (waiting_ && waits_for_ == key)) return;
    if (waiting_) session_queue_->waiters().Cancel(waits_for_, ticket_);
    waits_for_ = key;
    waiting_ = true;
    const uint64_t wait = ++waits_;
    ticket_ = session_queue_->waiters().Wait(key, [self = shared_from_this(), wait] {
      {
        std::lock_guard woken(self->mutex_);
        if (self->waits_ == wait) self->waiting_ = false;
      }
      self->StartReading();
    });
  }

  bool IsNews(const mvccpb::KeyValue& leader) const {
    return leader.create_revision() != sent_.create_revision() ||
           leader.mod_revision() > sent_.mod_revision();
  }

  // Sends the newest value of the leader, and before it the older values that were not sent yet.
  void SendNewValues(const RangeResponse& first) {
    std::vector<mvccpb::KeyValue> values = {first.kvs(0)};
    const bool known = values[0].create_revision() == sent_.create_revision();
    size_t bytes = values[0].ByteSizeLong();
    while (known && values.size() < kReadBackMax && bytes < kReadBackBytesMax) {
      RangeRequest before;
      before.set_key(values[0].key());
      before.set_revision(values.back().mod_revision() - 1);
      RangeResponse found;
      // Older values may be compacted. Then the remaining ones are sent.
      const absl::Status read = session_queue_->state().Range(caller_, before, 0, &found);
      if (!read.ok() || found.kvs_size() == 0) break;
      if (found.kvs(0).mod_revision() <= sent_.mod_revision()) break;
      values.push_back(found.kvs(0));
      bytes += values.back().ByteSizeLong();
    }
    if (!ClaimMemory(bytes)) return;
    sent_ = values[0];
    sent_.clear_value();
    std::reverse(values.begin(), values.end());
    for (mvccpb::KeyValue& value : values) {
      v3electionpb::LeaderResponse response;
      *response.mutable_header() = first.header();
      if (value.mod_revision() != sent_.mod_revision()) {
        response.mutable_header()->set_revision(value.mod_revision());
      }
      response.mutable_kv()->Swap(&value);
      if (&value == &values.back()) EndSending();
      // Set before the write, because Drained may be called before Write returns.
      held_up_ = true;
      if (stream_->Write(response.SerializeAsString()) <= kUnreadBytesMax) held_up_ = false;
    }
  }

  // Claims memory for the values. If there is none, they are read again when there is some.
  bool ClaimMemory(size_t bytes) {
    std::shared_ptr<AnswerMemory::Claim> claim;
    if (bytes > store::kSmallAnswerBytes) {
      claim = memory_->NewClaim();
      if (!claim->Grow(bytes)) {
        WaitForMemory();
        return false;
      }
    }
    stream_->EndIfUnread();
    // The old claim is returned after the lock is released.
    std::lock_guard lock(mutex_);
    if (ended_) return false;
    claim_.swap(claim);
    sending_ = true;
    return true;
  }
  // Must be called before the last write. From then on, Drained means that the client has received
  // everything, and releases the claim.
  void EndSending() {
    std::lock_guard lock(mutex_);
    sending_ = false;
  }

  void WaitForMemory() {
    waits_for_memory_ = true;
    const Gate& gate = session_queue_->gate();
    WhenMemoryIsFree(memory_, &gate, gate.Now() + gate.options().request_timeout,
                     [self = shared_from_this()](const absl::Status& ready) {
                       if (!ready.ok()) return self->stream_->Finish(ready);
                       self->waits_for_memory_ = false;
                       self->ReadAndSend();
                     });
  }

  const SessionQueue* const session_queue_;
  AnswerMemory* const memory_;
  const std::shared_ptr<rpc::Stream> stream_;
  std::atomic<bool> held_up_ = false;
  std::atomic<bool> waits_for_memory_ = false;
  // The last value that was sent, without its content. Only for the thread that runs ReadAndSend.
  mvccpb::KeyValue sent_;
  // Set once, before the first read.
  std::string prefix_;
  store::Caller caller_;

  std::mutex mutex_;
  // Guarded by mutex_.
  bool begun_ = false;
  bool ended_ = false;
  bool reading_ = false;
  bool again_ = false;
  // More values will be written. Until then, Drained does not release the claim.
  bool sending_ = false;
  // The memory of values that the client has not received yet. Small ones do not count.
  std::shared_ptr<AnswerMemory::Claim> claim_;
  bool waiting_ = false;
  uint64_t waits_ = 0;
  std::string waits_for_;
  KeyWaiters::Ticket ticket_ = 0;
};

ElectionObserver::ElectionObserver(const SessionQueue* queue, AnswerMemory* memory,
                                   std::shared_ptr<rpc::Stream> stream)
    : observation_(std::make_shared<Observation>(queue, memory, std::move(stream))) {}

void ElectionObserver::OnMessage(std::string message) { observation_->Begin(message); }

void ElectionObserver::OnHalfClose() {
  if (!observation_->begun()) observation_->Begin("\xff");
}

void ElectionObserver::OnDrained() { observation_->Drained(); }

void ElectionObserver::OnDone() { observation_->End(); }

}  // namespace server
