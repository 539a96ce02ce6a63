// SPDX-License-Identifier: Apache-2.0
//
// trials.h: sends each canary of this member its trial, which is the unwritten values of its
// rollout, and tells the canary when the trial ends. It follows only the applied state, so no
// application gets values that the log has not assigned to it.
//
// Threads: Wake and KeepAwake from any. It has one of its own while applications report.

#pragma once

#include <cstdint>
#include <map>

#include "base/worker.h"
#include "server/features/applications/application_table.h"
#include "server/replica/gate.h"

namespace server {

class Trials {
 public:
  // All must outlive this.
  Trials(const Gate* gate, const State* state, ApplicationTable* table)
      : gate_(*gate), state_(*state), table_(*table) {}
  ~Trials() { Stop(); }

  void Start();
  void Stop();
  // Call this after a rollout has changed.
  void Wake() { worker_.Wake(); }
  // Call this, or Wake, when an application has joined.
  void KeepAwake() { worker_.KeepAwake(); }

 private:
  // Returns true if it has left some trials for the next call.
  absl::StatusOr<bool> Send();

  const Gate& gate_;
  const State& state_;
  ApplicationTable& table_;
  // The rollout of the last Trial on each call that has got one.
  std::map<ApplicationTable::Owner, int64_t> sent_;
  base::Worker worker_;
};

}  // namespace server
