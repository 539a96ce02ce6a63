// SPDX-License-Identifier: Apache-2.0
//
// prober.h: on the leader, probes persistent instances, and writes the changes of their health.
//
// Clients choose these addresses, so only the networks that the operator has listed are probed.
//
// Threads: one of its own; the functions from any.

#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/network.h"
#include "base/worker.h"
#include "common/nacos/settings.h"
#include "server/features/nacos/naming/probes.h"
#include "server/features/nacos/naming/writes.h"

namespace nacos {

class Prober {
 public:
  // `networks` are texts of base::Network.
  Prober(const NamingParts* parts, const std::vector<std::string>& networks);

  void Stop();

  bool is_on() const { return !networks_.empty(); }
  int64_t passed() const { return passed_; }
  int64_t failed() const { return failed_; }

 private:
  struct Target {
    std::string key;
    int64_t revision = 0;
    int64_t settings_revision = 0;
    std::string writer;
    Instance instance;
    Probe probe;
  };

  // Returns the pause before the next step.
  base::Duration Step();
  std::optional<Probe> ProbeOf(const Instance& instance, const ClusterSettings& cluster) const;
  // Finds the targets of the next step, and moves next_key_.
  absl::Status FindTargets(const store::View& view, std::vector<Target>* targets);
  void Judge(Target target, ProbeResult result, raft::Term term);

  const NamingParts& parts_;
  std::vector<base::Network> networks_;
  // Empty between two rounds.
  std::string next_key_;
  // By the hash of a key: how many results in a row differ from its health, in the last round and
  // in this one.
  std::map<size_t, int> last_streaks_;
  std::map<size_t, int> streaks_;
  std::atomic<int64_t> passed_ = 0;
  std::atomic<int64_t> failed_ = 0;
  base::Worker worker_;
};

}  // namespace nacos
