// SPDX-License-Identifier: Apache-2.0
//
// policy_service.h: the service datum.policy.Policies, which sets and lists policies, and checks
// values against them without a write.
//
// Threads: any.

#pragma once

#include "server/api/view_reads.h"
#include "server/features/policy/write_checks.h"
#include "server/methods/method_registry.h"

namespace server::policy {

class PolicyService {
 public:
  // All, and this object, must outlive the handlers.
  PolicyService(const Gate* gate, const State* state, const ViewReads* reads, CheckQueue* writes,
                CheckQueue* dry_runs, WriteChecks* checks)
      : gate_(gate),
        state_(state),
        reads_(reads),
        writes_(writes),
        dry_runs_(dry_runs),
        checks_(checks) {}

  void Register(MethodRegistry* registry) const;

 private:
  void Set(const rpc::Call& call, datum::policy::SetRequest request,
           const rpc::UnaryDone& done) const;
  void Remove(const rpc::Call& call, datum::policy::RemoveRequest request,
              rpc::UnaryDone done) const;
  void Scan(const rpc::Call& call, const datum::policy::ScanRequest& request,
            rpc::UnaryDone done) const;
  void Check(const rpc::Call& call, datum::policy::CheckRequest request, rpc::UnaryDone done) const;
  void Syntax(const rpc::Call& call, datum::policy::SyntaxRequest request,
              const rpc::UnaryDone& done) const;
  // Responds with what `read(view, caller, Response*)` finds in the current state. `read` runs in
  // the queue of dry runs, where it counts as `bytes`.
  template <typename Response, typename Read>
  void ReadInQueue(const rpc::Call& call, const std::string& lane, size_t bytes, Read read,
                   rpc::UnaryDone done) const;

  const Gate* const gate_;
  const State* const state_;
  const ViewReads* const reads_;
  CheckQueue* const writes_;
  CheckQueue* const dry_runs_;
  WriteChecks* const checks_;
};

}  // namespace server::policy
