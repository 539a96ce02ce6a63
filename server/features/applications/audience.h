// SPDX-License-Identifier: Apache-2.0
//
// audience.h: which applications read the keys of a change, and which of them a stage takes.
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
  // The keys that `all` read, the programs of which several instances could try the change, and
  // those of `earlier`, unless a canary covers them.
  Untried FindUntried(const Untried& earlier, const Reports& all, const Reports& canaries) const;
  // Empty if nothing is untried.
  std::string LackOf(const Untried& untried) const;
  // The order in which stages take further applications. It reaches all keys and all programs
  // early, and is otherwise that of the ids.
  Reports Order(Reports others, const Reports& canaries) const;

 private:
  // Places in `keys_`: the first, and the one behind the last.
  using Spans = std::vector<std::pair<size_t, size_t>>;

  Spans KeysOf(const Report& report) const;
  std::set<size_t> UntriedKeys(const Reports& canaries) const;
  // Returns true if the application reads any of them.
  bool TakeOut(const Report& report, std::set<size_t>* untried) const;

  // Both are sorted.
  std::vector<std::string> keys_;
  std::vector<std::pair<uint32_t, uint32_t>> by_checksum_;
};

// One that has not judged its keys yet, of a program without a canary. Null if there is none.
const Audience::Report* FindStarting(const Audience::Reports& all,
                                     const Audience::Reports& canaries);

// The first `count`, and for each process among them or the canaries, the applications with other
// prefixes or reads. A process must try its whole part of a change.
Audience::Reports FirstWithTheirProcesses(const Audience::Reports& ordered, size_t count,
                                          const Audience::Reports& canaries);

}  // namespace server
