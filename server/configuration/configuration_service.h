// SPDX-License-Identifier: Apache-2.0
//
// configuration_service.h: datum.config.Configuration, except for the methods of retention.

#pragma once

#include <functional>
#include <utility>

#include "proto/configuration.pb.h"
#include "rpc/handler.h"
#include "server/api/answer_memory.h"
#include "server/api/bounded_read.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"
#include "server/replica/space_gate.h"

namespace server {

class ConfigurationService {
 public:
  // Runs a job on a thread that small reads do not wait for. Returns false if too many jobs wait.
  using RunLong = std::function<bool(std::function<void()> job)>;

  // All must outlive the registry's transport.
  ConfigurationService(const Gate* gate, const SpaceGate* space, const State* state,
                       AnswerMemory* memory, RunLong run_long)
      : gate_(gate),
        space_(space),
        state_(state),
        memory_(memory),
        long_reads_(ThreadsOf(std::move(run_long))) {}

  void Register(rpc::Registry* registry) const;

 private:
  // A linearizable read. `check` may change the request. `read` is a function of
  // store/history/reads.h.
  template <typename Request, typename Response, typename Check, typename Read>
  rpc::UnaryHandler Reading(Check check, Read read) const;
  // Replaces "ago" by a time. Errors: InvalidArgument for a moment in the future.
  absl::Status Resolve(datum::config::Moment* moment) const;
  void Apply(const rpc::Call& call, datum::config::ApplyRequest request, rpc::UnaryDone done) const;

  const Gate* const gate_;
  const SpaceGate* const space_;
  const State* const state_;
  AnswerMemory* const memory_;
  const Threads long_reads_;
};

}  // namespace server
