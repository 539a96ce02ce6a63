// SPDX-License-Identifier: Apache-2.0
//
// browse_service.h: the methods of datum.console.Console that need only this member's state:
// Session and Folder.

#pragma once

#include <utility>

#include "rpc/handler.h"
#include "server/api/answer_memory.h"
#include "server/api/view_reads.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"

namespace server {

class BrowseService {
 public:
  // All must outlive the registry's transport.
  BrowseService(const Gate* gate, const State* state, AnswerMemory* memory,
                ViewReads::RunLong run_long)
      : gate_(gate),
        state_(state),
        memory_(memory),
        reads_(gate, state, memory, std::move(run_long)) {}

  void Register(MethodRegistry* registry) const;

 private:
  void Session(const rpc::Call& call, rpc::UnaryDone done) const;

  const Gate* const gate_;
  const State* const state_;
  AnswerMemory* const memory_;
  const ViewReads reads_;
};

}  // namespace server
