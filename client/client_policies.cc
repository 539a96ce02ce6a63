// SPDX-License-Identifier: Apache-2.0

#include "absl/status/statusor.h"
#include "client/client.h"
#include "client/connections.h"

namespace client {

namespace policy = datum::policy;

absl::StatusOr<policy::SetResponse> Client::PolicySet(const policy::SetRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::policies, &policy::Policies::Stub::Set,
                           request);
}

absl::StatusOr<policy::RemoveResponse> Client::PolicyRemove(
    const policy::RemoveRequest& request) const {
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::policies,
                           &policy::Policies::Stub::Remove, request);
}

absl::StatusOr<policy::ListResponse> Client::PolicyList(const policy::ListRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::policies, &policy::Policies::Stub::List,
                           request);
}

absl::StatusOr<policy::ScanResponse> Client::PolicyScan(const policy::ScanRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::policies, &policy::Policies::Stub::Scan,
                           request);
}

absl::StatusOr<policy::CheckResponse> Client::PolicyCheck(
    const policy::CheckRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::policies, &policy::Policies::Stub::Check,
                           request);
}

absl::StatusOr<policy::ProposalResponse> Client::Propose(
    const policy::ProposeRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::proposals, &policy::Proposals::Stub::Propose,
                           request);
}

absl::StatusOr<policy::ProposalListResponse> Client::ProposalList(
    const policy::ProposalListRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::proposals, &policy::Proposals::Stub::List,
                           request);
}

absl::StatusOr<policy::ShowResponse> Client::ProposalShow(
    const policy::ShowRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::proposals, &policy::Proposals::Stub::Show,
                           request);
}

absl::StatusOr<policy::ProposalResponse> Client::ProposalApprove(
    const policy::ApproveRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::proposals, &policy::Proposals::Stub::Approve,
                           request);
}

absl::StatusOr<policy::ProposalResponse> Client::ProposalReject(
    const policy::CloseRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::proposals, &policy::Proposals::Stub::Reject,
                           request);
}

absl::StatusOr<policy::ProposalResponse> Client::ProposalWithdraw(
    const policy::CloseRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::proposals,
                           &policy::Proposals::Stub::Withdraw, request);
}

absl::StatusOr<policy::ProposalResponse> Client::RolloutStart(
    const policy::StartRequest& request) const {
  // A repeat would begin anew if the first rollout has failed meanwhile.
  return connections_->Ask(request.needs_review() ? Repeat::kFreely : Repeat::kOnlyUnsent,
                           &Endpoint::rollouts, &policy::Rollouts::Stub::Start, request);
}

absl::StatusOr<policy::ProgressResponse> Client::RolloutProgress(
    const policy::ShowRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::rollouts, &policy::Rollouts::Stub::Progress,
                           request);
}

absl::StatusOr<policy::ProposalResponse> Client::RolloutSteer(
    const policy::SteerRequest& request) const {
  // Each resume may hand the values to further applications.
  const bool resumes = request.action() == policy::SteerRequest::RESUME;
  return connections_->Ask(resumes ? Repeat::kOnlyUnsent : Repeat::kFreely, &Endpoint::rollouts,
                           &policy::Rollouts::Stub::Steer, request);
}

absl::StatusOr<policy::OutcomeResponse> Client::RolloutOutcome(
    const policy::OutcomeRequest& request) const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::rollouts, &policy::Rollouts::Stub::Outcome,
                           request);
}

}  // namespace client
