// SPDX-License-Identifier: Apache-2.0
//
// policies.h: assembles the checks of values and the review (docs/design/policies.md).
//
// Threads: those of its parts.

#pragma once

#include <utility>

#include "server/policy/expiry.h"
#include "server/policy/policy_service.h"
#include "server/policy/proposal_service.h"

namespace server::policy {

class Policies {
 public:
  // All, and this object, must outlive the calls. From now on, `gate` has its values checked, on
  // the threads of `run_check`.
  Policies(Gate* gate, const SpaceGate* space, const State* state, AnswerMemory* memory,
           ViewReads::RunLong run_read, ViewReads::RunLong run_check)
      : reads_(gate, state, memory, std::move(run_read)),
        queue_(gate, ThreadsOf(std::move(run_check))),
        checks_(gate, state, &queue_),
        policies_(gate, state, &reads_, &queue_, &checks_),
        proposals_(gate, space, state, &reads_),
        expiry_(gate, state) {
    gate->set_value_checks(&checks_);
  }

  void Register(MethodRegistry* registry) const {
    policies_.Register(registry);
    proposals_.Register(registry);
  }
  Expiry& expiry() { return expiry_; }

 private:
  const ViewReads reads_;
  CheckQueue queue_;
  WriteChecks checks_;
  const PolicyService policies_;
  const ProposalService proposals_;
  Expiry expiry_;
};

}  // namespace server::policy
