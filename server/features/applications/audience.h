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
  using Application = datum::applications::Application;
  using Applications = std::vector<const Application*>;
  using Untried = datum::policy::RolloutStep::Untried;

  explicit Audience(std::vector<std::string> keys);

  // True if the application gets a changed key, and if it also reads one.
  bool IsFollower(const Application& one) const { return !KeysOf(one, false).empty(); }
  bool IsReader(const Application& one) const { return !KeysOf(one, true).empty(); }
  // Returns what no canary covers yet among the keys and programs of `all`, and those of `earlier`.
  // A program with one instance counts once that has been connected for `lone_ms`.
  Untried FindUntried(const Untried& earlier, const Applications& all, const Applications& canaries,
                      int64_t lone_ms) const;
  // Says what is untried, for the user. Empty if nothing is.
  std::string LackOf(const Untried& untried) const;
  // Sorts the applications in the order in which stages take them. The first ones cover all keys
  // and all programs. Otherwise the ids decide.
  Applications Order(Applications others, const Applications& canaries) const;
  // Returns readers of the keys that no canary reads, and an instance of each untried program.
  Applications Cover(const Applications& ordered, const Applications& canaries,
                     const Untried& untried) const;

 private:
  // Half-open ranges of indexes into `keys_`.
  using Spans = std::vector<std::pair<size_t, size_t>>;

  Spans KeysOf(const Application& one, bool only_read) const;
  std::set<size_t> UntriedKeys(const Applications& canaries) const;
  // Returns true if it has removed a key from `untried`.
  bool RemoveKeysReadBy(const Application& one, std::set<size_t>* untried) const;

  // Both are sorted.
  std::vector<std::string> keys_;
  std::vector<std::pair<uint32_t, uint32_t>> by_checksum_;
};

// Returns the first `count` applications. It adds those that share a process with a chosen one or a
// canary, and read other keys, because a process must try its whole part of a change.
Audience::Applications FirstWithTheirProcesses(const Audience::Applications& ordered, size_t count,
                                               const Audience::Applications& canaries);

}  // namespace server
