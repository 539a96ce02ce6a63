// SPDX-License-Identifier: Apache-2.0
//
// machine.h: the memory and the cores that this process may use, and the settings that follow.

#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "server/config/config.h"

namespace server {

struct Machine {
  uint64_t memory_bytes = 0;
  uint64_t cores = 0;
};

// Lowers both numbers to the limits of this process's cgroup and its parents (v1 and v2). The paths
// /proc and /sys are below `root`. A file that is missing or malformed sets no limit.
Machine WithinCgroup(Machine machine, const std::string& root);
Machine ThisMachine();

// Sets --memory-bytes, its parts and the numbers of threads, except for the flags in `given`.
// Returns warnings for the log.
std::vector<std::string> FitToMachine(const Machine& machine, const std::set<std::string>& given,
                                      Config* config);

}  // namespace server
