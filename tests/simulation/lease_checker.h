// SPDX-License-Identifier: Apache-2.0
//
// lease_checker.h: the invariants of leases, by the simulator's own knowledge of when a leader had
// a quorum.
//
//   1. A lease does not age in an outage: it gets a whole TTL of service after its last
//      acknowledged renewal.
//   2. Clients get time to reconnect: no lease that had time left when an outage began ends right
//      after it.
//   3. An abandoned lease ends after a bounded time of service, however often leaders change.

#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "base/time.h"
#include "raft/core/types.h"
#include "tests/simulation/checker.h"

namespace simulation {

class LeaseChecker {
 public:
  explicit LeaseChecker(Checker* checker) : checker_(checker) {}

  // `term`: that of the leader that had a quorum during this time, or 0.
  void Pass(base::Duration time, raft::Term term);
  // A member has applied the grant, or the end.
  void OnGranted(int64_t lease, base::Duration ttl);
  void OnEnded(int64_t lease);
  // Returns the function to call when the renewal is acknowledged.
  std::function<void()> OnRenewalSent(int64_t lease);
  // A leader has decided to end the lease.
  void OnExpired(int64_t lease);
  // Fails a run in which no lease has ended.
  void Finish();

 private:
  struct Lease {
    base::Duration ttl{};
    // may_count_ at which the lease may end, without and with the time to reconnect.
    base::Duration lasts_until{};
    base::Duration spared_until{};
    // must_count_ when the last renewal was sent.
    base::Duration tried_at{};
    bool ended = false;
  };

  void Fail(const char* invariant, int64_t lease, const char* how, base::Duration by);

  Checker* const checker_;
  std::map<int64_t, Lease> leases_;
  // Two stopwatches: all time except for outages, and the time with a settled leader.
  base::Duration may_count_{};
  base::Duration must_count_{};
  // The last argument of Pass, and for how long it has been the same.
  raft::Term term_;
  base::Duration unchanged_for_{};
};

}  // namespace simulation
