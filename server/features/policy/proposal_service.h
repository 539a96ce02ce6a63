// SPDX-License-Identifier: Apache-2.0
//
// proposal_service.h: the service datum.policy.Proposals, and the writes of Rollouts. Apply decides
// who may do what (store/policy/review.h).
//
// Threads: EndExpired from one; the rest from any.

#pragma once

#include <functional>

#include "absl/status/status.h"
#include "base/time.h"
#include "server/api/view_reads.h"
#include "server/features/policy/write_checks.h"
#include "server/methods/method_registry.h"
#include "server/replica/quota.h"
#include "server/replica/space_gate.h"

namespace server::policy {

class ProposalService {
 public:
  // All, and this object, must outlive the handlers.
  ProposalService(const Gate* gate, const SpaceGate* space, const Quota* quota, const State* state,
                  const ViewReads* reads, WriteChecks* checks)
      : gate_(gate), space_(space), quota_(quota), state_(state), reads_(reads), checks_(checks) {}

  void Register(MethodRegistry* registry) const;

  // Lets the leader end the proposals whose time is over, so that they free their space. Must be
  // called regularly. A later call repeats a command that was lost.
  void EndExpired();

 private:
  using FindConflict = std::function<absl::Status(const store::View& view)>;

  void Propose(const rpc::Call& call, datum::policy::ProposeRequest request,
               rpc::UnaryDone done) const;
  void Start(const rpc::Call& call, datum::policy::StartRequest request, rpc::UnaryDone done) const;
  // `how` has only the fields for a rollout.
  void Submit(const rpc::Call& call, datum::policy::ProposeRequest request,
              const datum::policy::Command::Propose& how, rpc::UnaryDone done) const;
  void Steer(const rpc::Call& call, const datum::policy::SteerRequest& request,
             rpc::UnaryDone done) const;
  void Approve(const rpc::Call& call, const datum::policy::ApproveRequest& request,
               rpc::UnaryDone done) const;
  void Close(bool rejects, const rpc::Call& call, datum::policy::CloseRequest request,
             rpc::UnaryDone done) const;
  // Turns the result of apply into the response. If keys have changed, `find_conflict` names them.
  rpc::UnaryDone Responder(rpc::UnaryDone done, FindConflict find_conflict = nullptr) const;
  template <typename Request, typename Response, typename Read>
  rpc::UnaryHandler Reading(Read read) const;

  const Gate* const gate_;
  const SpaceGate* const space_;
  const Quota* const quota_;
  const State* const state_;
  const ViewReads* const reads_;
  WriteChecks* const checks_;
  base::TimePoint expire_at_;
};

}  // namespace server::policy
