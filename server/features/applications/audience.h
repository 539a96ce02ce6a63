// SPDX-License-Identifier: Apache-2.0
//
// audience.h: finds the applications that read the keys of a change, and chooses the canaries among
// them, which try the change in a stage of its rollout.
//
// Threads: any. It does not change.

#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "proto/applications.pb.h"
#include "proto/policy_records.pb.h"

namespace server {

// "shop" for the application "shop@host".
std::string_view ProgramOf(std::string_view name);

class Audience {
 public:
  using Report = datum::applications::ReportRequest;
  using Reports = std::vector<const Report*>;
  using Untried = datum::policy::RolloutStep::Untried;

  explicit Audience(std::vector<std::string> keys);

  bool Has(const Report& report) const { return !KeysOf(report).empty(); }
  // Returns what no canary covers yet among: the keys that `all` read, the programs with several
  // instances that could try the change, and the keys and programs of `earlier`.
  Untried FindUntried(const Untried& earlier, const Reports& all, const Reports& canaries) const;
  // Says what is untried, for the user. Empty if nothing is.
  std::string LackOf(const Untried& untried) const;
  // Sorts the applications in the order in which stages take them. The first ones cover all keys
  // and all programs. Otherwise the ids decide.
  Reports Order(Reports others, const Reports& canaries) const;

 private:
  // Half-open ranges of indexes into `keys_`.
  using Spans = std::vector<std::pair<size_t, size_t>>;

  Spans KeysOf(const Report& report) const;
  std::set<size_t> UntriedKeys(const Reports& canaries) const;
  // Returns true if it has removed a key from `untried`.
  bool RemoveKeysReadBy(const Report& report, std::set<size_t>* untried) const;

  // Both are sorted.
  std::vector<std::string> keys_;
  std::vector<std::pair<uint32_t, uint32_t>> by_checksum_;
};

// Finds an application that has neither accepted nor refused its keys yet, and whose program has no
// canary. Returns null if there is none.
const Audience::Report* FindStarting(const Audience::Reports& all,
                                     const Audience::Reports& canaries);

// Returns the first `count` applications. It adds those that share a process with a chosen one or a
// canary, and read other keys, because a process must try its whole part of a change.
Audience::Reports FirstWithTheirProcesses(const Audience::Reports& ordered, size_t count,
                                          const Audience::Reports& canaries);

}  // namespace server
