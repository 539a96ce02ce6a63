// SPDX-License-Identifier: Apache-2.0
//
// trials.h: sends each canary of this member the values of its rollout, and tells it of their end.
// It follows only the applied state, so no application gets values that the log has not given it.
//
// Threads: Wake from any. It has one of its own.

#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "base/batch_queue.h"
#include "base/named_thread.h"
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
  // After a change of a rollout.
  void Wake() { wakes_.Push(0); }

 private:
  // Returns true if it has left some for later.
  absl::StatusOr<bool> Send();

  const Gate& gate_;
  const State& state_;
  ApplicationTable& table_;
  // The rollout of the last Trial on each call that has got one.
  std::map<ApplicationTable::Owner, int64_t> sent_;
  base::BatchQueue<int> wakes_;
  base::NamedThread thread_;
};

}  // namespace server
