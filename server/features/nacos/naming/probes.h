// SPDX-License-Identifier: Apache-2.0
//
// probes.h: tries many addresses at the same time, by TCP or HTTP.
//
// Threads: any.

#pragma once

#include <functional>
#include <map>
#include <string>

#include "base/network.h"

namespace nacos {

struct Probe {
  auto operator<=>(const Probe&) const = default;

  base::IpAddress address;
  int port = 0;
  // Empty: a connection is enough.
  std::string request;
  int expected_status = 0;
};

enum class ProbeResult {
  // This member lacks the means, such as a socket.
  kNotTried,
  kPassed,
  // The instance may only be busy.
  kFailed,
  kRefused,
};

// Sets all results. It asks `is_over` several times a second, and then fails the rest.
void RunProbes(std::map<Probe, ProbeResult>* probes, const std::function<bool()>& is_over);

}  // namespace nacos
