// SPDX-License-Identifier: Apache-2.0

#include "store/policy/policy_commands.h"

#include <functional>

#include "base/status.h"
#include "base/version.h"
#include "glog/logging.h"
#include "store/ancestry/ancestry.h"
#include "store/format/errors.h"
#include "store/format/review_note.h"
#include "store/kv/txn.h"
#include "store/policy/plans.h"
#include "store/policy/policy_check.h"
#include "store/policy/undo.h"
#include "store/policy/waits.h"

namespace store {

absl::Status PolicyCommands::Apply(const etcdserverpb::InternalRaftRequest& request,
                                   std::string* response) {
  const datum::policy::Command& command = request.policy();
  const bool is_review = !command.has_set() && !command.has_remove() && !command.has_expire();
  return is_review ? ChangeProposal(request, response) : ChangePolicies(command);
}

absl::Status PolicyCommands::Bypass(const absl::Status& refusal,
                                    const etcdserverpb::InternalRaftRequest& request,
                                    std::string* message) const {
  const bool may_bypass =
      ErrorOf(refusal) == Error::kReviewNeeded || ErrorOf(refusal) == Error::kStagesNeeded;
  if (!may_bypass) return refusal;
  datum::config::Review bypass;
  bypass.set_bypass_reason(request.bypass_reason());
  const PolicyState& state = *parts_.table->state();
  if (!request.bypass_reason().empty()) {
    RETURN_IF_ERROR(parts_.auth->CheckAdmin(*parts_.caller));
  } else {
    ASSIGN_OR_RETURN(const int64_t undone, FindUndone(request.txn(), *parts_.keys, state));
    if (!parts_.table->has_seats() || undone == 0 ||
        ApprovalsFor(request.txn(), *state.policies) > 0)
      return refusal;
    bypass.set_bypass_reason("the undo of rollout " + std::to_string(undone));
  }
  *message = MessageWithReview(*message, bypass);
  return absl::OkStatus();
}

absl::Status PolicyCommands::BeginWaitOfTxn(
    const etcdserverpb::InternalRaftRequest& request) const {
  ASSIGN_OR_RETURN(const Review::Parts parts, ReviewParts());
  const absl::Status begun =
      BeginWait(parts, request.txn(), request.wait(), *parts_.caller, request.bypass_reason());
  // If the cluster has too many waits, datumctl waits by itself.
  return ErrorOf(begun) == Error::kTooManyWaits ? absl::OkStatus() : begun;
}

absl::Status PolicyCommands::ChangePolicies(const datum::policy::Command& command) {
  RETURN_IF_ERROR(parts_.auth->CheckAdmin(*parts_.caller));
  RETURN_IF_ERROR(parts_.writer->CheckAlarms(/*takes_space=*/command.has_set()));
  if (command.has_set()) return parts_.table->SetPolicy(command.set());
  return command.has_remove()
             ? parts_.table->RemovePolicy(command.remove())
             : parts_.table->Expire(*parts_.clock, parts_.time_ms, parts_.is_out_of_space);
}

absl::Status PolicyCommands::ChangeProposal(const etcdserverpb::InternalRaftRequest& request,
                                            std::string* response) {
  const datum::policy::Command& command = request.policy();
  // A full store must still take a proposal to delete keys. No alarm may block the abort or failure
  // of a rollout, or its canaries would keep bad values.
  if (command.steer().action() != datum::policy::SteerRequest::ABORT && !command.step().has_fail())
    RETURN_IF_ERROR(parts_.writer->CheckAlarms(HasPut(request.txn())));
  ASSIGN_OR_RETURN(const Review::Parts parts, ReviewParts());
  const auto write = std::bind_front(&PolicyCommands::WriteApproved, this);
  if (command.has_judge()) {
    ASSIGN_OR_RETURN(const auto outcome, JudgeWait(parts, *parts_.leases, command.judge(), write));
    if (response != nullptr) CHECK(outcome.SerializeToString(response));
    return absl::OkStatus();
  }
  Review review(parts);
  absl::StatusOr<Proposal> proposal = base::NewerDataError("the command is unknown");
  if (command.has_propose()) {
    // Refuse a plan that exceeds a limit now, so that nobody reviews it in vain.
    RETURN_IF_ERROR(CheckMayTake(ReviewPart::kPropose, request.txn(),
                                 *parts_.table->state()->policies, *parts_.access));
    RETURN_IF_ERROR(parts_.writer->CheckPlanLimits(request.txn(), parts_.caller->user));
    proposal = review.Propose(request);
  } else if (command.has_approve()) {
    proposal = review.Approve(request, write);
  } else if (command.has_steer()) {
    proposal = review.Steer(command.steer());
  } else if (command.has_step()) {
    proposal = review.Step(request, write);
  } else if (command.has_reject()) {
    proposal = review.Close(command.reject(), Proposal::REJECTED);
  } else if (command.has_withdraw()) {
    proposal = review.Close(command.withdraw(), Proposal::WITHDRAWN);
  }
  if (proposal.ok() && response != nullptr) CHECK(proposal->SerializeToString(response));
  return proposal.status();
}

absl::StatusOr<Review::Parts> PolicyCommands::ReviewParts() const {
  ASSIGN_OR_RETURN(const Ancestry ancestry, ReadAncestry(*parts_.state));
  return Review::Parts{parts_.table,
                       parts_.state,
                       parts_.keys,
                       parts_.auth,
                       parts_.caller,
                       parts_.time_ms,
                       !parts_.clock->samples().empty(),
                       parts_.numbers->revision,
                       ParentOf(ancestry)};
}

absl::StatusOr<int64_t> PolicyCommands::WriteApproved(const Review::Write& write) {
  const etcdserverpb::TxnRequest& plan = write.plan;
  const std::string& author = write.author.user;
  // The values that an undo brings back are in the quota already.
  RETURN_IF_ERROR(parts_.writer->CheckAlarms(HasPut(plan) && !write.is_undo));
  RETURN_IF_ERROR(parts_.writer->CheckPlan(plan));
  RETURN_IF_ERROR(parts_.writer->CheckPlanLimits(plan, author));
  if (write.wait != nullptr) {
    ASSIGN_OR_RETURN(const Review::Parts parts, ReviewParts());
    RETURN_IF_ERROR(BeginWait(parts, plan, *write.wait, write.author, ""));
  }
  const int64_t before = parts_.numbers->revision;
  RETURN_IF_ERROR(parts_.writer->WritePlan(plan, author, write.message));
  if (parts_.numbers->revision > before && write.has_review)
    RETURN_IF_ERROR(parts_.table->AddReview(plan, author, write.message, parts_.time_ms));
  return parts_.numbers->revision;
}

}  // namespace store
