// SPDX-License-Identifier: Apache-2.0
//
// earlier_leases.h: keeps the instances of a client that has reconnected to a store without room.
//
// The client cannot move its keys to a new lease, but renewals and deletes need no space. So the
// member renews the earlier lease, and deletes the keys that the client has not asked for again.
//
// Threads: any.

#pragma once

#include <set>
#include <string>
#include <vector>

#include "server/nacos/naming/writes.h"

namespace server::nacos {

// The leases of a key with kSessionSuffix and of its spare keys.
std::vector<int64_t> LeasesOfAddress(const State& state, const std::string& key);

struct Comeback {
  // The keys that the client has the right to write, but no room.
  std::set<std::string> wanted;
  int64_t own_lease = 0;
  // The client has had the time to ask for all its instances.
  bool is_complete = false;
};

// To be called every few seconds. Returns false if no earlier lease has a wanted key.
bool KeepEarlierLeases(const NamingParts& parts, const Comeback& comeback);

}  // namespace server::nacos
