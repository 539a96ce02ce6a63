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
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/time.h"
#include "client/ctl/nacos/registry.h"

namespace client {

// What earlier rounds have seen at one address of one side.
struct KnownAddress {
  base::TimePoint seen_at;
  // The last round has wanted a copy here.
  bool was_wanted = false;
  // For how many rounds a copy has had no original, or another weight than the original.
  int orphan_rounds = 0;
  int other_weight_rounds = 0;
  // Those of the original, until the instance itself arrives.
  std::optional<double> weight;
  bool arrives_offline = false;
  // An operator's switch on this side is off because of the instance.
  bool is_switched_off = false;
  // The instance was registered on both sides, and offline on this one. That switch is not ours.
  bool has_own_switch = false;
  // The last round has made the first copy here, or has put it online.
  bool is_new = false;
  // Two sources may have the address. Their mirrors must not take the copy from each other forever.
  bool was_taken = false;
};
using KnownAddresses = std::map<std::string, KnownAddress>;
// By service and side. It may start empty.
using MirrorMemory = std::map<std::string, std::array<KnownAddresses, 2>>;

struct MirrorRound {
  // How many copies each side has.
  std::array<size_t, 2> copies{};
  // Persistent copies that may be of another source.
  size_t left_alone = 0;
  size_t changes = 0;
  // The first one.
  absl::Status failure;
};

// `beats`: also renews the copies. That is needed every 10 s or so.
MirrorRound MirrorOnce(const std::array<Registry*, 2>& sides,
                       const std::vector<std::string>& groups, bool beats, MirrorMemory* memory);

}  // namespace client
