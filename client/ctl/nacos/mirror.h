// SPDX-License-Identifier: Apache-2.0
//
// mirror.h: gives each of two registries a copy of the healthy instances of the other.
//
// A copy names its source in its metadata, so the mirror stores nothing, and may restart. While
// one side does not answer, the copies of its instances stay.
//
// Threads: one, which starts more for a round.

#pragma once

#include <array>
#include <map>
#include <string>
#include <vector>

#include "client/ctl/nacos/copier.h"
#include "client/ctl/nacos/registry.h"

namespace client {

// What earlier rounds have seen, by service and side. It may start empty.
using MirrorMemory = std::map<std::string, std::array<KnownAddresses, 2>>;

struct MirrorRound : CopyOutcome {
  // How many copies each side has.
  std::array<size_t, 2> copies{};
};

// Runs one round for all services of `groups`. Set `plan.beats` about every 10 s, or copies expire.
MirrorRound MirrorOnce(const std::array<Registry*, 2>& sides,
                       const std::vector<std::string>& groups, RoundPlan plan,
                       MirrorMemory* memory);

}  // namespace client
