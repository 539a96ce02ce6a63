// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/approved_write.h"

#include "base/status.h"
#include "server/replica/errors.h"
#include "store/kv/write_cost.h"
#include "store/policy/plans.h"
#include "store/policy/policy_state.h"

namespace server::policy {

absl::StatusOr<std::optional<etcdserverpb::InternalRaftRequest>> ApprovedWrite(
    const store::View& view, int64_t id, const store::Access& approver, const Quota& quota) {
  const store::ProposalRecord* const record = view.policy->FindProposal(id);
  if (record == nullptr || record->proposal().state() != store::Proposal::OPEN) return std::nullopt;
  etcdserverpb::InternalRaftRequest write;
  ASSIGN_OR_RETURN(*write.mutable_txn(), store::ReadOutline(*view.reader, id));
  if (!CheckMayTake(store::ReviewPart::kApprove, write.txn(), *view.policy->policies, approver)
           .ok())
    return std::nullopt;
  // A proposal's values count against the quota already, but their write may add a retained copy.
  const uint64_t freed = static_cast<uint64_t>(record->plan_bytes()) - write.txn().ByteSizeLong();
  RETURN_IF_ERROR(store::AddProposedValues(*view.reader, id, write.mutable_txn()));
  ASSIGN_OR_RETURN(const uint64_t cost, store::WriteCost(write, record->proposal().author(), view));
  if (cost > freed && !quota.Fits(cost - freed)) return ErrorStatus(WireError::kNoSpace);
  return write;
}

}  // namespace server::policy
