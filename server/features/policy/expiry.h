// SPDX-License-Identifier: Apache-2.0
//
// expiry.h: lets the leader end the proposals whose time is over, so that they free their space.
//
// Threads: one.

#pragma once

#include "base/time.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"

namespace server::policy {

class Expiry {
 public:
  // Both must outlive this.
  Expiry(const Gate* gate, const State* state) : gate_(gate), state_(state) {}

  // Must be called regularly. A later call repeats a command that was lost.
  void Step();

 private:
  const Gate* const gate_;
  const State* const state_;
  base::TimePoint next_;
};

}  // namespace server::policy
