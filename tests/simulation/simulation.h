// SPDX-License-Identifier: Apache-2.0
//
// simulation.h: one run: a cluster, its clients and its faults. One seed determines all of them.
//
// In the first phase anything may fail, but no data may be lost. Then all faults end. Within ten
// election timeouts the cluster must be complete again and serve requests.

#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "base/time.h"
#include "tests/simulation/faults.h"

namespace simulation {

struct RunOptions {
  uint64_t seed = 1;
  // Only leaders are killed, and the network has no faults. The next leader must follow within
  // kElectionMax.
  bool elections = false;
  // Clients hold leases, and the only faults are those of DrawOutages.
  bool leases = false;
  // Disks and links stay slow (conditions.h), and decide the length of the run.
  bool slow = false;
  // The only faults are one full disk, and later the end of a minority (full_disk.h).
  bool full_disk = false;
  base::Duration length = std::chrono::seconds(60);
  // Replaces the faults that the seed draws.
  std::optional<std::vector<Fault>> faults;
  // Receives the timeline, one line per event.
  std::function<void(const std::string&)> timeline;
  // Receives the history for porcupine.
  std::ostream* history = nullptr;
};

// The maximum time from the end of a leader's process to the next leader. The end breaks its
// connections.
inline constexpr base::Duration kElectionMax = std::chrono::milliseconds(500);

struct RunResult {
  std::string violation;  // empty if none
  uint64_t hosts = 0;
  uint64_t events = 0;
  uint64_t committed = 0;
  uint64_t acknowledged = 0;
  uint64_t reads = 0;
  uint64_t terms_led = 0;
  uint64_t seconds = 0;  // simulated
  base::Duration longest_election{};
  // A hash of everything that was sent and done, in order. Equal seeds must give equal hashes.
  uint64_t trace_hash = 0;
};

RunResult Run(const RunOptions& options);

// The faults that the seed draws.
std::vector<Fault> FaultsOf(const RunOptions& options);

}  // namespace simulation
