// SPDX-License-Identifier: Apache-2.0
//
// mirror.h: gives each of two registries a copy of the healthy instances of the other.
//
// A copy has a mark in its metadata, so the mirror keeps no state, and may restart. While one side
// does not answer, the copies of its instances stay.
//
// Threads: one, which starts more for a round.

#pragma once

#include <array>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/ctl/nacos/registry.h"

namespace client {

// By address: for how many rounds a copy has been listed without an original.
using CopyAges = std::map<std::string, int>;
// By service and side. It may start empty.
using MirrorMemory = std::map<std::string, std::array<CopyAges, 2>>;

struct MirrorRound {
  // How many copies each side has.
  std::array<size_t, 2> copies{};
  size_t changes = 0;
  // The first one.
  absl::Status failure;
};

// `beats`: also renews the copies. That is needed every 10 s or so.
MirrorRound MirrorOnce(const std::array<Registry*, 2>& sides,
                       const std::vector<std::string>& groups, bool beats, MirrorMemory* memory);

}  // namespace client
