// SPDX-License-Identifier: Apache-2.0
//
// copier.h: gives one side of a mirror the copies of one service.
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
  // For how many rounds a copy has had no original, another weight than the original, or other
  // metadata than it has got.
  int orphan_rounds = 0;
  int other_weight_rounds = 0;
  int edited_rounds = 0;
  // The weight and metadata that the copy has got last. Its list has the operator's too.
  std::optional<std::pair<double, nacos::Metadata>> sent;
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

struct RoundPlan {
  template <typename Step>
  void Order(std::vector<Step>* steps) const {
    if (!shuffles) return;
    base::Random random(base::EntropySeed());
    for (size_t i = 1; i < steps->size(); ++i)
      std::swap((*steps)[i], (*steps)[random.Below(i + 1)]);
  }

  // Also renews the copies, and sends those again that are listed otherwise.
  bool beats = false;
  // Otherwise a limit of requests would refuse the same changes in each round.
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

// Without `is_whole`, copies without an original stay. Returns the number of copies.
size_t CopyInstances(const CopyTask& task, const std::vector<Registry::Instance>& originals,
                     bool is_whole, const std::vector<Registry::Instance>& present);

}  // namespace client
