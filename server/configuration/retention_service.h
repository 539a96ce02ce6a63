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
#include <vector>

#include "base/time.h"
#include "proto/retention.pb.h"
#include "rpc/handler.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"

namespace server {

class RetentionService {
 public:
  // Both must outlive the registry's transport.
  RetentionService(const Gate* gate, const State* state) : gate_(gate), state_(state) {}

  void Register(MethodRegistry* registry);
  // Answers the calls whose change is finished or whose deadline is near. All, if the server stops.
  void EndWaits();

 private:
  struct Waiting {
    int64_t edition = 0;
    base::TimePoint until;
    rpc::UnaryDone done;
  };

  void Change(const rpc::Call& call, datum::retention::Command command, rpc::UnaryDone done);
  // `edition` is the one that the client waits for. 0: the newest.
  void Answer(int64_t edition, const rpc::UnaryDone& done) const;

  const Gate* const gate_;
  const State* const state_;
  std::mutex mutex_;
  // Guarded by mutex_.
  std::vector<Waiting> waiting_;
};

}  // namespace server
