// SPDX-License-Identifier: Apache-2.0
//
// retention_service.h: the methods of datum.config.Configuration that change and list retention.
//
// A change is answered when the leader's pass has carried it out. So a client may compact directly
// after a new rule, and a purged version is gone.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <mutex>
#include <utility>
#include <vector>

#include "base/time.h"
#include "proto/retention.pb.h"
#include "rpc/handler.h"
#include "server/api/bounded_read.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/quota.h"
#include "server/replica/replica.h"

namespace server {

class RetentionService {
 public:
  // All must outlive the registry's transport.
  RetentionService(const Gate* gate, const State* state, const Quota* quota, Threads long_reads)
      : gate_(gate), state_(state), quota_(quota), long_reads_(std::move(long_reads)) {}

  void Register(MethodRegistry* registry);
  // Answers the calls whose change is finished or whose deadline is near, and all calls at a stop.
  void EndWaits();

 private:
  struct Awaited {
    bool IsFinished(const store::RetentionState& state) const;

    // The edition of the rules that a pass must finish. 0: the newest.
    int64_t edition = 0;
    // A purge or a removal does not wait for the copies of new rules.
    bool only_drops = false;
  };
  struct Waiting {
    Awaited change;
    base::TimePoint until;
    rpc::UnaryDone done;
  };

  void Change(const rpc::Call& call, datum::retention::Command command, rpc::UnaryDone done);
  // Refuses a rule whose copy of the history would take quota that clients need.
  absl::Status CheckRoom(const datum::config::RetentionRule& rule) const;
  void Publish(const rpc::Call& call, datum::retention::Command command, rpc::UnaryDone done);
  void Answer(const Awaited& change, const rpc::UnaryDone& done) const;

  const Gate* const gate_;
  const State* const state_;
  const Quota* const quota_;
  const Threads long_reads_;
  std::mutex mutex_;
  // Guarded by mutex_.
  std::vector<Waiting> waiting_;
};

}  // namespace server
