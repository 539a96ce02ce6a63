// SPDX-License-Identifier: Apache-2.0
//
// copier.h: one round of `datumctl nacos mirror` for one service on one side (Nacos or Datum). It
// creates, renews and removes the copies of the other side's instances, which are the originals.
//
// Threads: one for each service.

#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/random.h"
#include "base/time.h"
#include "client/ctl/nacos/registry.h"

namespace client {

// What earlier rounds have seen at one address of one side.
struct KnownAddress {
  base::TimePoint seen_at;
  // The last round has wanted a copy here.
  bool was_wanted = false;
  // For how many rounds the copy has had no original, a weight that differs from the original's, or
  // metadata that the mirror has not sent.
  int orphan_rounds = 0;
  int other_weight_rounds = 0;
  int edited_rounds = 0;
  // The weight and metadata that the mirror sent last. A list also shows the operator's changes.
  std::optional<std::pair<double, nacos::Metadata>> sent;
  // The original's weight, and whether an operator disabled it. Kept until the provider moves here.
  std::optional<double> weight;
  bool arrives_offline = false;
  // The mirror has disabled this address, as an operator would, because the original is offline.
  bool is_switched_off = false;
  // The instance was on both sides, and offline here. The mirror did not set that switch.
  bool has_own_switch = false;
  // The last round has made the first copy here, or has put it online.
  bool is_new = false;
  // This mirror has written the copy. It then yields if another source's mirror replaces the copy,
  // or both would overwrite each other forever.
  bool was_taken = false;
};
using KnownAddresses = std::map<std::string, KnownAddress>;

struct RoundPlan {
  template <typename Step>
  void Order(std::vector<Step>* steps) const {
    if (!shuffles) return;
    base::Random random(base::EntropySeed());
    for (size_t i = 1; i < steps->size(); ++i)
      std::swap((*steps)[i], (*steps)[random.Below(i + 1)]);
  }

  // This round also renews the copies, and sends a copy again if the list shows other values.
  bool beats = false;
  // The order is random, or a limit of requests would refuse the same changes in each round.
  bool shuffles = false;
};

struct CopyOutcome {
  // Persistent copies that may be of another source.
  size_t left_alone = 0;
  size_t changes = 0;
  std::vector<absl::Status> failures;
};

struct CopyTask {
  const std::string& service;
  const std::string& source;
  RoundPlan plan;
  Registry& to;
  KnownAddresses& known;
  CopyOutcome& outcome;
};

// `is_whole` is false if `originals` may be incomplete, and copies without an original then stay.
// `present` is the list of `task.to`. Returns the number of copies.
size_t CopyInstances(const CopyTask& task, const std::vector<Registry::Instance>& originals,
                     bool is_whole, const std::vector<Registry::Instance>& present);

}  // namespace client
