// SPDX-License-Identifier: Apache-2.0
//
// earlier_leases.h: keeps the instances of a client that has reconnected to a store without room.
//
// The client cannot move its keys to a new lease, but renewals need no space. So the member renews
// an earlier lease if the client has asked for all its keys again. Any other lease must end, and
// the client inherits its own keys shortly before.
//
// Threads: one.

#pragma once

#include <chrono>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "server/nacos/naming/write_plan.h"
#include "server/nacos/naming/writes.h"

namespace server::nacos {

inline constexpr base::Duration kLeaseRenewPause = std::chrono::seconds(5);

class EarlierLeases {
 public:
  // Gets the wanted keys of a lease that is about to end. Runs on any thread.
  using Inherit = std::function<void(std::vector<std::string> keys)>;

  explicit EarlierLeases(const NamingParts* parts) : parts_(*parts) {}

  // The keys of these values that only other leases have, and that Keep has not got yet.
  std::vector<std::string> FindUnchecked(const SessionValues& values, int64_t own_lease) const;
  // Requires: the client has the right to write these keys, but no room.
  void Keep(const std::vector<std::string>& keys) { kept_.insert(keys.begin(), keys.end()); }

  bool IsDue() const { return !kept_.empty() && parts_.gate->Now() >= renew_at_; }
  // Forgets the kept keys that are not among `wanted`.
  void Renew(const std::set<std::string>& wanted, int64_t own_lease, const Inherit& inherit);
  // When an earlier lease last had a kept key.
  base::TimePoint renewed_at() const { return renewed_at_; }

 private:
  const NamingParts& parts_;
  std::set<std::string> kept_;
  base::TimePoint renew_at_ = base::TimePoint::min();
  base::TimePoint renewed_at_ = base::TimePoint::min();
};

}  // namespace server::nacos
