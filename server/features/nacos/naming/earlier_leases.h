// SPDX-License-Identifier: Apache-2.0
//
// earlier_leases.h: keeps the instances of clients that have reconnected to a store without room.
//
// A client cannot move its keys to a new lease, but renewals and deletes need no space. So the
// member renews the earlier lease. A key of that lease goes once no client of any member has needed
// it for as long as a lease lives.
//
// Threads: that of its loop.

#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/features/nacos/naming/change_loop.h"
#include "server/features/nacos/naming/writes.h"

namespace nacos {

// The TTL of a connection's lease. It exceeds the time that a client needs to leave a member that
// hangs, plus the 30 s of Python's timer.
inline constexpr std::chrono::seconds kSessionTtl{60};
inline constexpr base::Duration kLeaseRenewPause = std::chrono::seconds(5);

using KeysByLease = std::map<int64_t, std::set<std::string>>;

// The result of KeysOfAddress, or none if `own_lease` has the address.
std::map<int64_t, std::string> EarlierKeysOf(const server::State& state, const std::string& key,
                                             int64_t own_lease);
// Adds the keys of earlier leases that keep an instance listed while its connection cannot write
// `key`. Returns false if there are none.
bool AddNeededKeys(const server::State& state, const std::string& key, std::string_view value,
                   int64_t own_lease, KeysByLease* needed);

class EarlierLeases {
 public:
  // Both must outlive this.
  EarlierLeases(const NamingParts* parts, ChangeLoop* loop) : parts_(*parts), loop_(*loop) {}

  bool is_idle() const { return needed_.empty() && unneeded_since_.empty(); }
  bool IsDue() const { return parts_.gate->Now() >= due_at_; }
  // Renews the leases in `needed`, which covers all connections of this member, and deletes their
  // unneeded keys. Time before `counts_from` does not count: clients may have been unable to ask.
  void Keep(const KeysByLease& needed, base::TimePoint counts_from);
  // Adds needed keys. Renews a newly needed lease at once, because it may be about to end.
  void Add(const KeysByLease& needed);
  const KeysByLease& needed() const { return needed_; }

 private:
  void Sweep(const std::vector<int64_t>& leases, const Needs& needs, base::TimePoint counts_from);

  const NamingParts& parts_;
  ChangeLoop& loop_;
  KeysByLease needed_;
  // Since when no client has needed a key, by lease and key.
  std::map<int64_t, std::map<std::string, base::TimePoint>> unneeded_since_;
  base::TimePoint due_at_;
  // When a member last failed to say what its clients need.
  base::TimePoint failed_at_;
};

}  // namespace nacos
