// SPDX-License-Identifier: Apache-2.0
//
// earlier_leases.h: keeps the instances of clients that have reconnected to a store without room.
//
// A client cannot move its keys to a new lease, but renewals and deletes need no space. So the
// member renews the earlier lease, and deletes the keys that no member's clients need.
//
// Threads: that of its loop.

#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "server/nacos/naming/change_loop.h"
#include "server/nacos/naming/writes.h"

namespace server::nacos {

inline constexpr base::Duration kLeaseRenewPause = std::chrono::seconds(5);

using KeysByLease = std::map<int64_t, std::set<std::string>>;

// Adds the keys of other leases that stand for an instance which a connection cannot write.
// Returns false if there are none, or if its own lease has the address.
bool AddStandIns(const State& state, const std::string& key, std::string_view value,
                 int64_t own_lease, KeysByLease* stand_ins);

class EarlierLeases {
 public:
  // Both must outlive this.
  EarlierLeases(const NamingParts* parts, ChangeLoop* loop) : parts_(*parts), loop_(*loop) {}

  bool is_idle() const { return needed_.empty() && prune_at_.empty(); }
  bool IsDue() const { return is_idle() || parts_.gate->Now() >= due_at_; }
  // Gets the stand-ins of all connections of this member.
  void Keep(KeysByLease needed);
  std::set<std::string> NeededOf(int64_t lease) const;

 private:
  void Renew(int64_t lease) const;
  void RenewIfNeglected(int64_t lease);
  void Prune(int64_t lease);

  const NamingParts& parts_;
  ChangeLoop& loop_;
  KeysByLease needed_;
  // The leases that it has renewed although they have further keys.
  std::map<int64_t, base::TimePoint> prune_at_;
  base::TimePoint due_at_;
};

}  // namespace server::nacos
