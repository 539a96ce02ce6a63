// SPDX-License-Identifier: Apache-2.0

#include "server/api/session_queue.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/client_memory.h"
#include "rpc/typed.h"
#include "server/api/validate.h"
#include "server/replica/errors.h"
#include "store/kv/txn.h"

namespace server {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;

// The TTL of the lease that etcd grants to a session without one.
constexpr int64_t kSessionTtlSeconds = 60;

// As in Go, the sign comes before the digits.
std::string HexOf(int64_t lease) {
  const uint64_t digits = lease < 0 ? uint64_t{0} - static_cast<uint64_t>(lease) : lease;
  return absl::StrCat(lease < 0 ? "-" : "", absl::Hex(digits));
}

std::string EndOf(std::string prefix) {
  // The prefix ends in '/', so its last byte can be incremented.
  ++prefix.back();
  return prefix;
}

void CompareCreated(const std::string& key, int64_t create_revision, TxnRequest* txn) {
  Compare* compare = txn->add_compare();
  compare->set_key(key);
  compare->set_target(Compare::CREATE);
  compare->set_result(Compare::EQUAL);
  compare->set_create_revision(create_revision);
}

// False if the Txn writes a key that is not that of a session, or a key or value that is larger
// than sessions need.
bool WritesOnlySessions(const TxnRequest& txn) {
  constexpr size_t kKeyBytesMax = 1024;
  constexpr size_t kValueBytesMax = 4096;
  return std::all_of(txn.success().begin(), txn.success().end(), [](const auto& operation) {
    if (!operation.has_request_put()) return true;
    const etcdserverpb::PutRequest& put = operation.request_put();
    return put.lease() != 0 && put.key().ends_with("/" + HexOf(put.lease())) &&
           put.key().size() <= kKeyBytesMax && put.value().size() <= kValueBytesMax;
  });
}

}  // namespace

absl::Status AsUnknown(const absl::Status& status) {
  if (status.ok() || absl::IsCancelled(status)) return status;
  return absl::UnknownError(status.message());
}

RangeRequest FirstCreatedUnder(const std::string& prefix) {
  RangeRequest range;
  range.set_key(prefix);
  range.set_range_end(EndOf(prefix));
  range.set_sort_target(RangeRequest::CREATE);
  range.set_sort_order(RangeRequest::ASCEND);
  range.set_limit(1);
  return range;
}

TxnRequest IfCreatedAt(const std::string& key, int64_t create_revision,
                       const etcdserverpb::RequestOp& then) {
  TxnRequest txn;
  CompareCreated(key, create_revision, &txn);
  *txn.add_success() = then;
  return txn;
}

void SessionQueue::Run(const rpc::Call& call, TxnRequest txn, TxnDone done) const {
  const absl::Status checked = CheckTxn(txn, max_txn_ops_);
  if (!checked.ok()) return done(AsUnknown(checked));
  const bool takes_space = store::HasPut(txn);
  etcdserverpb::InternalRaftRequest command;
  // A program that has reached a limit can still elect a leader.
  if (WritesOnlySessions(txn)) command.set_unlimited(true);
  command.mutable_txn()->Swap(&txn);
  auto decoded = [done = std::move(done)](absl::Status status, std::string bytes) {
    if (!status.ok()) return done(AsUnknown(status));
    done(rpc::Decode<TxnResponse>(bytes));
  };
  if (takes_space) return space_->Publish(call, command, std::move(decoded));
  gate_->Publish(call, command, std::move(decoded));
}

void SessionQueue::Read(const rpc::Call& call, const store::Caller& caller, RangeRequest range,
                        RangeDone done) const {
  const bool serializable = range.serializable();
  gate_->Read(call, serializable,
              [this, caller, range = std::move(range), done = std::move(done)](absl::Status ready) {
                if (!ready.ok()) return done(AsUnknown(ready));
                RangeResponse response;
                const absl::Status status = state_->Range(caller, range, gate_->Term(), &response);
                if (!status.ok()) return done(AsUnknown(FromStore(status)));
                done(std::move(response));
              });
}

void SessionQueue::Enter(const rpc::Call& call, const std::string& name, int64_t lease,
                         const std::string& value, Entered done) const {
  if (lease == 0) {
    const auto granted = [this, &call, name, value, done = std::move(done)](absl::Status status,
                                                                            std::string bytes) {
      if (!status.ok()) return done(AsUnknown(status));
      const auto grant = rpc::Decode<etcdserverpb::LeaseGrantResponse>(bytes);
      if (!grant.ok()) return done(grant.status());
      Enter(call, name, grant->id(), value, done);
    };
    return leases_->GrantAny(call, kSessionTtlSeconds, granted);
  }
  const auto caller = gate_->CallerOf(call);
  if (!caller.ok()) return done(AsUnknown(caller.status()));
  Place place;
  place.caller = *caller;
  place.prefix = name + "/";
  place.key = place.prefix + HexOf(lease);
  place.lease = lease;
  TxnRequest txn;
  CompareCreated(place.key, 0, &txn);
  auto* put = txn.add_success()->mutable_request_put();
  put->set_key(place.key);
  put->set_value(value);
  put->set_lease(lease);
  txn.add_failure()->mutable_request_range()->set_key(place.key);
  *txn.add_success()->mutable_request_range() = FirstCreatedUnder(place.prefix);
  *txn.add_failure()->mutable_request_range() = FirstCreatedUnder(place.prefix);
  Run(call, std::move(txn),
      [place = std::move(place), value,
       done = std::move(done)](absl::StatusOr<TxnResponse> answer) mutable {
        if (!answer.ok()) return done(answer.status());
        place.header = answer->header();
        place.was_there = !answer->succeeded();
        place.create_revision = answer->header().revision();
        place.value = value;
        if (place.was_there) {
          const mvccpb::KeyValue& own = answer->responses(0).response_range().kvs(0);
          place.create_revision = own.create_revision();
          place.value = own.value();
        }
        const auto& first = answer->responses(1).response_range();
        place.is_first =
            first.kvs_size() == 0 || first.kvs(0).create_revision() == place.create_revision;
        done(std::move(place));
      });
}

void SessionQueue::Leave(const Place& place) const {
  etcdserverpb::RequestOp remove;
  remove.mutable_request_delete_range()->set_key(place.key);
  etcdserverpb::InternalRaftRequest command;
  *command.mutable_txn() = IfCreatedAt(place.key, place.create_revision, remove);
  // The session had the right to enter. It must leave even if it has lost that right since.
  command.set_by_server(true);
  gate_->replica().Publish(command.SerializeAsString(),
                           gate_->Now() + gate_->options().request_timeout,
                           [](const raft::PublishOutcome&) {});
}

// One waiting call. It waits only for the key before its own. So a deleted key wakes one call, not
// all.
class SessionQueue::Waiter final : public std::enable_shared_from_this<Waiter> {
 public:
  Waiter(const SessionQueue* queue, const rpc::Call& call, Place place, Awaited done)
      : session_queue_(queue),
        place_(std::move(place)),
        done_(std::move(done)),
        memory_(call.account()) {}

  void Begin(const rpc::Call& call) {
    // The place is kept here and in the callbacks, with the name twice each time.
    constexpr size_t kWaiterBytes = 2 << 10;
    const absl::Status claimed =
        memory_.TrySet(kWaiterBytes + 8 * place_.key.size() + 3 * place_.value.size());
    if (!claimed.ok()) return End(claimed);
    auto self = shared_from_this();
    // Must come first, because the call may no longer exist after CheckTurn.
    call.WhenCancelled([self] { self->GiveUp(); });
    CheckTurn();
  }

 private:
  RangeRequest Before() const {
    RangeRequest range;
    range.set_key(place_.prefix);
    range.set_range_end(EndOf(place_.prefix));
    range.set_max_create_revision(place_.create_revision - 1);
    range.set_sort_target(RangeRequest::CREATE);
    range.set_sort_order(RangeRequest::DESCEND);
    range.set_limit(1);
    range.set_keys_only(true);
    return range;
  }

  // This member has applied the creation of this session's key, and so of all older keys. So its
  // own state shows which key is before this one.
  void CheckTurn() {
    const absl::Status in_charge = session_queue_->gate_->CheckInCharge();
    if (!in_charge.ok()) return End(in_charge);
    while (true) {
      RangeResponse before;
      const absl::Status status = session_queue_->state_->Range(
          store::Caller::Server(), Before(), session_queue_->gate_->Term(), &before);
      if (!status.ok()) return End(AsUnknown(FromStore(status)));
      if (before.kvs_size() == 0) return End(absl::OkStatus());
      const std::string key = before.kvs(0).key();
      KeyWaiters::Ticket ticket;
      {
        std::lock_guard lock(mutex_);
        if (ended_) return;
        ticket =
            session_queue_->waiters_->Wait(key, [self = shared_from_this()] { self->OnChange(); });
        waits_for_ = key;
        ticket_ = ticket;
      }
      if (Stands(before.kvs(0))) return;
      if (!session_queue_->waiters_->Cancel(key, ticket)) return;  // OnChange continues.
    }
  }

  // True if `key` still exists. It may have been deleted before this call began to wait for its
  // deletion. The other session may even have created it again, with a place behind this session.
  bool Stands(const mvccpb::KeyValue& key) const {
    RangeRequest same;
    same.set_key(key.key());
    same.set_keys_only(true);
    RangeResponse now;
    const absl::Status read = session_queue_->state_->Range(store::Caller::Server(), same,
                                                            session_queue_->gate_->Term(), &now);
    return read.ok() && now.kvs_size() > 0 && now.kvs(0).create_revision() == key.create_revision();
  }

  // Runs on the apply thread, which must not wait for the disk. So a read thread continues.
  void OnChange() {
    session_queue_->gate_->replica().LocalRead(
        [self = shared_from_this()](raft::ReadOutcome outcome) {
          if (outcome == raft::ReadOutcome::kReady) return self->CheckTurn();
          self->End(AsUnknown(FromRead(outcome)));
        });
  }

  void GiveUp() {
    std::string waits_for;
    KeyWaiters::Ticket ticket;
    {
      std::lock_guard lock(mutex_);
      if (ended_) return;
      waits_for = waits_for_;
      ticket = ticket_;
    }
    session_queue_->waiters_->Cancel(waits_for, ticket);
    End(absl::CancelledError("context canceled"));
  }

  void End(absl::Status status) {
    {
      std::lock_guard lock(mutex_);
      if (ended_) return;
      ended_ = true;
    }
    // Gives up the place, so that the calls behind it do not wait for it.
    if (!status.ok()) session_queue_->Leave(place_);
    done_(std::move(status));
  }

  const SessionQueue* const session_queue_;
  const Place place_;
  const Awaited done_;
  rpc::MemoryClaim memory_;
  std::mutex mutex_;
  // Guarded by mutex_.
  bool ended_ = false;
  std::string waits_for_;
  KeyWaiters::Ticket ticket_ = 0;
};

void SessionQueue::Await(const rpc::Call& call, const Place& place, Awaited done) const {
  if (place.is_first) return done(absl::OkStatus());
  if (place.caller.is_outside()) {
    // Only a valid token shows that the provider still knows the user. The session keeps its place,
    // so the same call with a new token succeeds at once.
    done = [this, &call, done = std::move(done)](const absl::Status& turn) {
      done(turn.ok() ? gate_->CallerOf(call).status() : turn);
    };
  }
  std::make_shared<Waiter>(this, call, place, std::move(done))->Begin(call);
}

}  // namespace server
