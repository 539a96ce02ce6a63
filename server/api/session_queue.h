// SPDX-License-Identifier: Apache-2.0
//
// session_queue.h: a queue of sessions, for locks and elections. Each session has a key below a
// common name, bound to its lease. The key that was created first is at the head.
//
// The keys are those of etcd (`name/<lease in hex>`). So clients that queue by themselves and
// clients that use the Lock and Election services wait for each other.
//
// Threads: any. `done` is called exactly once.
// Errors:  as in etcd, they have the code Unknown and the text of the original error. Cancelled
//          calls are an exception.

#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "rpc/handler.h"
#include "server/api/key_waiters.h"
#include "server/api/lease_service.h"
#include "server/methods/method.h"
#include "server/methods/request_keys.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"
#include "server/replica/space_gate.h"

namespace server {

// For declarations: the keys of the lock or election in the field `name`.
void AddQueue(const auto& request, RequestKeys* keys) { keys->AddPrefix(request.name() + "/"); }
template <typename Request>
inline constexpr KeyFinder kQueueOf = kKeysBy<Request, AddQueue<Request>>;

// Declares a method of locks or elections.
constexpr Method QueueMethod(const char* path, const char* route, KeyFinder keys,
                             const char* audited, bool waits = false) {
  return {.path = path,
          .routes = {route},
          .right = MethodRight::kUser,
          .hides_refusal_code = true,
          .keys = keys,
          .rate_limit = RateLimit::kNever,
          .audited_fields = audited,
          .waits_for_others = waits};
}

// Changes the code of an error to Unknown, unless it is Cancelled.
absl::Status AsUnknown(const absl::Status& status);

// Reads the key below `prefix` that was created first.
etcdserverpb::RangeRequest FirstCreatedUnder(const std::string& prefix);
// Executes `then` if `key` still has this create revision.
etcdserverpb::TxnRequest IfCreatedAt(const std::string& key, int64_t create_revision,
                                     const etcdserverpb::RequestOp& then);

class SessionQueue {
 public:
  // A session's place in a queue.
  struct Place {
    std::string prefix;
    std::string key;
    int64_t create_revision = 0;
    int64_t lease = 0;
    // The value of the key, and whether the key existed before Enter.
    std::string value;
    bool was_there = false;
    bool is_first = false;
    // The client that waits. Its token may expire meanwhile.
    store::Caller caller;
    etcdserverpb::ResponseHeader header;
  };

  // All must outlive the calls.
  SessionQueue(const Gate* gate, const SpaceGate* space, const State* state,
               const LeaseService* leases, KeyWaiters* waiters, int max_txn_ops)
      : gate_(gate),
        space_(space),
        state_(state),
        leases_(leases),
        waiters_(waiters),
        max_txn_ops_(max_txn_ops) {}

  // Creates the session's key with `value`, if it does not exist. For lease 0, a lease of one
  // minute is granted, as in etcd. The server does not renew it, even while the session waits in
  // the queue.
  using Entered = std::function<void(absl::StatusOr<Place>)>;
  void Enter(const rpc::Call& call, const std::string& name, int64_t lease,
             const std::string& value, Entered done) const;
  // Waits until the queue has no older key. If the call is cancelled or fails, deletes the
  // session's key.
  using Awaited = std::function<void(absl::Status)>;
  void Await(const rpc::Call& call, const Place& place, Awaited done) const;
  // Deletes the session's key, unless it was created again. Does not wait for the result.
  void Leave(const Place& place) const;

  // Checks and executes a Txn, like one from a client.
  using TxnDone = std::function<void(absl::StatusOr<etcdserverpb::TxnResponse>)>;
  void Run(const rpc::Call& call, etcdserverpb::TxnRequest txn, TxnDone done) const;
  // Executes a Range, which is linearizable unless it says otherwise.
  using RangeDone = std::function<void(absl::StatusOr<etcdserverpb::RangeResponse>)>;
  void Read(const rpc::Call& call, const store::Caller& caller, etcdserverpb::RangeRequest range,
            RangeDone done) const;

  const Gate& gate() const { return *gate_; }
  const State& state() const { return *state_; }
  KeyWaiters& waiters() const { return *waiters_; }

 private:
  class Waiter;

  const Gate* const gate_;
  const SpaceGate* const space_;
  const State* const state_;
  const LeaseService* const leases_;
  KeyWaiters* const waiters_;
  const int max_txn_ops_;
};

}  // namespace server
