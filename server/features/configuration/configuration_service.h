// SPDX-License-Identifier: Apache-2.0
//
// configuration_service.h: datum.config.Configuration, except for the methods of retention.

#pragma once

#include <utility>

#include "proto/configuration.pb.h"
#include "rpc/handler.h"
#include "server/api/answer_memory.h"
#include "server/api/view_reads.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"
#include "server/replica/space_gate.h"

namespace server {

class ConfigurationService {
 public:
  // All must outlive the registry's transport.
  ConfigurationService(const Gate* gate, const SpaceGate* space, const State* state,
                       AnswerMemory* memory, ViewReads::RunLong run_long)
      : gate_(gate),
        space_(space),
        state_(state),
        reads_(gate, state, memory, std::move(run_long)) {}

  void Register(MethodRegistry* registry) const;

 private:
  // ViewReads::Handler for a function of store/history/reads.h, which leaves out the header.
  template <typename Request, typename Response, typename Check, typename Read>
  rpc::UnaryHandler Reading(Check check, Read read) const;
  // Replaces "ago" by a time. Errors: InvalidArgument for a moment in the future.
  absl::Status Resolve(datum::config::Moment* moment) const;
  void Apply(const rpc::Call& call, datum::config::ApplyRequest request, rpc::UnaryDone done) const;

  const Gate* const gate_;
  const SpaceGate* const space_;
  const State* const state_;
  const ViewReads reads_;
};

}  // namespace server
