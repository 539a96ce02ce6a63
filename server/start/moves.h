// SPDX-License-Identifier: Apache-2.0
//
// moves.h: lets a cluster elect a leader although its members have new addresses, so that `member
// update` can register them. These are pure functions.
//
// A copy of a directory looks like a member that has moved. Only its --initial-cluster tells them
// apart: a member that has moved lists the others where they answer.

#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/start/cluster_views.h"
#include "server/start/facts.h"

namespace server::start {

// By member id, the URLs that replace the registered ones. An empty list means that the member is
// not called.
using Moves = std::map<uint64_t, std::vector<std::string>>;

Moves MovesIn(const Card& self, const ClusterView& own);

}  // namespace server::start
