// SPDX-License-Identifier: Apache-2.0
//
// policies.h: assembles the checks of values and the review (docs/design/policies.md).
//
// Threads: those of its parts.

#pragma once

#include "server/features/policy/policy_service.h"
#include "server/features/policy/proposal_service.h"

namespace server::policy {

class Policies {
 public:
  struct Runners {
    ViewReads::RunLong reads;
    // Checks the values of writes.
    ViewReads::RunLong writes;
    // Dry runs and scans. They must not hold up writes.
    ViewReads::RunLong dry_runs;
  };

  // All, and this object, must outlive the calls. From now on, `gate` has its values checked.
  Policies(Gate* gate, const SpaceGate* space, const Quota* quota, const State* state,
           AnswerMemory* memory, const Runners& run, size_t memory_bytes)
      : reads_(gate, state, memory, run.reads),
        writes_(gate, ThreadsOf(run.writes)),
        dry_runs_(gate, ThreadsOf(run.dry_runs)),
        checks_(gate, state, quota, &writes_, memory_bytes),
        policies_(gate, state, &reads_, &writes_, &dry_runs_, &checks_),
        proposals_(gate, space, quota, state, &reads_, &checks_) {
    gate->set_value_checks(&checks_);
  }

  void Register(MethodRegistry* registry) const {
    policies_.Register(registry);
    proposals_.Register(registry);
  }
  WriteChecks& checks() { return checks_; }
  ProposalService& proposals() { return proposals_; }

 private:
  const ViewReads reads_;
  CheckQueue writes_;
  CheckQueue dry_runs_;
  WriteChecks checks_;
  const PolicyService policies_;
  ProposalService proposals_;
};

}  // namespace server::policy
