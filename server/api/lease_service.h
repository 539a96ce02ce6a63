// SPDX-License-Identifier: Apache-2.0
//
// lease_service.h: etcdserverpb.Lease. Grants and revocations are log entries; keep-alives are not
// (server/leases/lease_keeper.h).

#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "rpc/handler.h"
#include "server/api/answer_memory.h"
#include "server/api/lease_clock.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"
#include "server/replica/space_gate.h"

namespace server {

// The shortest TTL, in seconds: one and a half election timeouts, so that clients can reach a new
// leader in time, and at least the default of etcd.
int64_t LeaseTtlMin(base::Duration election_timeout);

class LeaseService {
 public:
  // All must outlive the registry's transport. `salt` gives random numbers for lease ids.
  LeaseService(const Gate* gate, const SpaceGate* space, const State* state, AnswerMemory* memory,
               LeaseClock* leases, std::function<uint64_t()> salt)
      : gate_(gate),
        space_(space),
        state_(state),
        memory_(memory),
        leases_(leases),
        salt_(std::move(salt)) {}

  void Register(MethodRegistry* registry) const;

  // Grants a lease with an id of the server's choice; `done` gets the LeaseGrantResponse.
  void GrantAny(const rpc::Call& call, int64_t ttl, rpc::UnaryDone done) const {
    PickAndGrant(call, ttl, kPicksMax, std::move(done));
  }

 private:
  class KeepAlives;
  // The number of other ids that are tried if a random id is in use.
  static constexpr int kPicksMax = 4;

  void Grant(const rpc::Call& call, etcdserverpb::LeaseGrantRequest request,
             rpc::UnaryDone done) const;
  void Revoke(const rpc::Call& call, const etcdserverpb::LeaseRevokeRequest& request,
              rpc::UnaryDone done) const;
  void TimeToLive(const rpc::Call& call, const etcdserverpb::LeaseTimeToLiveRequest& request,
                  rpc::UnaryDone done) const;
  void Leases(const rpc::Call& call, rpc::UnaryDone done) const;
  // Grants a lease with a random id. If the id is in use, tries up to `picks` other ones.
  void PickAndGrant(const rpc::Call& call, int64_t ttl, int picks, rpc::UnaryDone done) const;
  // `caller` must have the right to read all keys in the answer.
  void TellTimeToLive(const etcdserverpb::LeaseTimeToLiveRequest& request, base::TimePoint deadline,
                      const store::Caller& caller, rpc::UnaryDone done) const;
  // Calls `go_on` with OK if the client has the right to all keys of the lease. Costs nothing while
  // authentication is off.
  void CheckKeys(const rpc::Call& call, int64_t lease, bool write,
                 std::function<void(absl::Status)> go_on) const;
  // The same. Reads from the disk. Errors: those of the store.
  absl::Status CheckKeysNow(const store::Caller& caller, int64_t lease, bool write) const;
  std::string AnswerOf(int64_t lease, int64_t ttl) const;
  // The header with this member's newest revision.
  void FillHeader(etcdserverpb::ResponseHeader* header) const;

  const Gate* const gate_;
  const SpaceGate* const space_;
  const State* const state_;
  AnswerMemory* const memory_;
  LeaseClock* const leases_;
  const std::function<uint64_t()> salt_;
};

}  // namespace server
