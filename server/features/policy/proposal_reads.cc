// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/proposal_reads.h"

#include <optional>
#include <string>
#include <utility>

#include "base/status.h"
#include "server/features/configuration/edits.h"
#include "store/format/errors.h"
#include "store/kv/txn.h"
#include "store/policy/plans.h"
#include "store/policy/review.h"
#include "store/policy/stages.h"

namespace server::policy {
namespace {

using datum::config::Edit;
using store::Proposal;

constexpr size_t kPresentBytesMax = 8 << 20;
// One check of a large value can take seconds.
constexpr int64_t kListedCheckBytesMax = 32 << 10;

// Why an open proposal cannot be written. Empty if it can.
absl::StatusOr<std::string> ObstacleOf(const store::View& view, const store::ProposalRecord& record,
                                       const etcdserverpb::TxnRequest& plan,
                                       FindBrokenValue find_broken) {
  ASSIGN_OR_RETURN(const store::Branches branches, store::ChooseBranches(plan, view.keys()));
  if (!branches.front()) return ChangedKeysIn(view, RequestOfPlan(plan));
  if (!store::CheckAuthor(plan, *view.auth, *view.policy->policies, record).ok())
    return "its author may no longer propose it";
  if (!store::CheckStages(plan, *view.policy->policies, record.proposal().rollout().strategy())
           .ok())
    return store::kOtherStagesNow;
  return find_broken(record.proposal().id(), plan);
}

absl::Status AddPresentValues(const store::View& view, datum::policy::ShowResponse* response) {
  size_t bytes = 0;
  for (datum::policy::ProposedChange& change : *response->mutable_changes()) {
    if (bytes > kPresentBytesMax) break;
    const auto take = [&](const store::Datum& datum) {
      bytes += datum.value.size();
      if (bytes <= kPresentBytesMax) change.set_present_value(std::string(datum.value));
    };
    RETURN_IF_ERROR(view.keys().Get(change.edit().key(), store::kNewest, take).status());
    change.set_lacks_present_value(bytes > kPresentBytesMax);
  }
  return absl::OkStatus();
}

}  // namespace

std::optional<Proposal> AsSeenBy(const store::Caller& caller, const store::View& view,
                                 int64_t time_ms, store::ProposalRecord record,
                                 const etcdserverpb::TxnRequest& plan) {
  const store::Access access(*view.auth, caller);
  if (!store::CheckMayRead(plan, access).ok()) return std::nullopt;
  Proposal& proposal = *record.mutable_proposal();
  proposal = store::ProposalAt(time_ms, proposal);
  proposal.set_is_mine(store::IsAuthor(caller, record));
  if (proposal.state() != Proposal::OPEN) return proposal;
  store::CountApprovals(plan, *view.auth, *view.policy->policies, &record);
  proposal.set_may_withdraw(proposal.is_mine() || access.has_all_keys());
  proposal.set_may_reject(
      store::CheckReviewer(caller, plan, *view.auth, *view.policy->policies, record).ok());
  if (store::IsRolling(proposal)) {
    const auto may = [&](bool promote) {
      return store::CheckSteerer(caller, promote, plan, *view.auth, *view.policy->policies, record)
          .ok();
    };
    proposal.set_may_steer(may(false));
    proposal.set_may_promote(may(true));
    return proposal;
  }
  // If the policy asks for fewer approvals by now, a repeated approval writes the plan.
  const bool has_enough = proposal.approvers_size() >= proposal.approvals_needed();
  proposal.set_waits_for_me(proposal.may_reject() &&
                            (has_enough || !store::HasApproved(caller, record)));
  return proposal;
}

absl::Status ListProposals(const store::View& view, const store::Caller& caller, int64_t time_ms,
                           FindBrokenValue find_broken,
                           const datum::policy::ProposalListRequest& request,
                           datum::policy::ProposalListResponse* response) {
  const auto& all = view.policy->proposals;
  for (auto each = all.rbegin(); each != all.rend(); ++each) {
    const store::ProposalRecord& record = *each->second;
    const bool is_open = store::ProposalAt(time_ms, record.proposal()).state() == Proposal::OPEN;
    if (!is_open && !request.with_closed()) continue;
    ASSIGN_OR_RETURN(const auto plan, store::ReadOutline(*view.reader, each->first));
    std::optional<Proposal> seen = AsSeenBy(caller, view, time_ms, record, plan);
    if (!seen.has_value()) continue;
    const auto if_small = [&](int64_t id, const etcdserverpb::TxnRequest& outline) {
      return record.plan_bytes() <= kListedCheckBytesMax ? find_broken(id, outline) : "";
    };
    ASSIGN_OR_RETURN(const std::string obstacle, is_open && !store::IsRolling(*seen)
                                                     ? ObstacleOf(view, record, plan, if_small)
                                                     : std::string());
    // Nobody should be asked to review what cannot be written.
    if (!obstacle.empty()) {
      seen->set_state(Proposal::OUTDATED);
      seen->set_waits_for_me(false);
    }
    *response->add_proposals() = *std::move(seen);
  }
  return absl::OkStatus();
}

absl::Status ShowProposal(const store::View& view, const store::Caller& caller, int64_t time_ms,
                          FindBrokenValue find_broken, const datum::policy::ShowRequest& request,
                          datum::policy::ShowResponse* response) {
  const store::ProposalRecord* const record = view.policy->FindProposal(request.id());
  if (record == nullptr) return store::ErrorStatus(store::Error::kProposalNotFound);
  ASSIGN_OR_RETURN(etcdserverpb::TxnRequest plan, store::ReadOutline(*view.reader, request.id()));
  const std::optional<Proposal> seen = AsSeenBy(caller, view, time_ms, *record, plan);
  if (!seen.has_value()) return store::ErrorStatus(store::Error::kProposalNotFound);
  *response->mutable_proposal() = *seen;
  const bool is_open = seen->state() == Proposal::OPEN;
  if (is_open) {
    ASSIGN_OR_RETURN(*response->mutable_conflict(), ObstacleOf(view, *record, plan, find_broken));
    RETURN_IF_ERROR(store::AddProposedValues(*view.reader, request.id(), &plan));
  }
  datum::config::ApplyRequest edits = RequestOfPlan(std::move(plan));
  for (Edit& edit : *edits.mutable_edits()) {
    if (edit.action() == Edit::CHECK) continue;
    datum::policy::ProposedChange& change = *response->add_changes();
    *change.mutable_edit() = std::move(edit);
    change.set_lacks_present_value(true);
    if (response->changes_size() <= record->failed_checksums_size())
      change.set_failed_checksum(record->failed_checksums(response->changes_size() - 1));
  }
  return is_open ? AddPresentValues(view, response) : absl::OkStatus();
}

}  // namespace server::policy
