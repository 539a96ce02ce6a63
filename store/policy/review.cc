// SPDX-License-Identifier: Apache-2.0

#include "store/policy/review.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "store/auth/sender.h"
#include "store/format/errors.h"
#include "store/format/review_note.h"
#include "store/policy/plans.h"
#include "store/policy/policy_check.h"
#include "store/policy/rollout_moves.h"
#include "store/policy/stages.h"
#include "store/policy/undo.h"

namespace store {
namespace {

constexpr size_t kCommonPrefixBytesMax = 256;

// Equal user names count as one person too, because an identity provider may give one person a
// different subject for each client.
bool MayBeSigner(const Caller& caller, const std::string& signature) {
  const Caller signer = SignerOf(signature);
  return signer.user == caller.user ||
         (!caller.outside_person.empty() && signer.outside_person == caller.outside_person);
}

std::string CommonPrefixOf(const etcdserverpb::TxnRequest& plan) {
  if (plan.success().empty()) return "";
  std::string common = KeyOfEdit(plan.success(0)).substr(0, kCommonPrefixBytesMax);
  for (const etcdserverpb::RequestOp& edit : plan.success()) {
    while (!KeyOfEdit(edit).starts_with(common)) common.pop_back();
  }
  // Cut at a slash, so that the prefix does not end within a name or a character.
  const size_t slash = common.rfind('/');
  return plan.success_size() == 1 || slash == std::string::npos ? common
                                                                : common.substr(0, slash + 1);
}

void DropApproval(int index, ProposalRecord* record) {
  record->mutable_approvers()->DeleteSubrange(index, 1);
  record->mutable_proposal()->mutable_approvers()->DeleteSubrange(index, 1);
}

absl::Status ClosedError(const Proposal& proposal) {
  return ErrorStatus(Error::kProposalClosed,
                     "it is " + absl::AsciiStrToLower(Proposal::State_Name(proposal.state())));
}

absl::Status CheckWantedRollout(const etcdserverpb::TxnRequest& plan, const PolicySet& policies,
                                const datum::policy::Command::Propose& wanted) {
  for (const etcdserverpb::RequestOp& edit : plan.success()) {
    const Policy* const review = wanted.begins() ? policies.ReviewOf(KeyOfEdit(edit)) : nullptr;
    if (review != nullptr) return ReviewNeeded(*review);
  }
  if (wanted.has_strategy() && StrategyFor(plan, policies, wanted.strategy()).stages().empty())
    return ErrorStatus(Error::kNoRollout, "neither the request nor a policy has stages");
  return CheckStages(plan, policies, wanted.strategy());
}

void AddWait(const datum::config::Wait& added, Proposal* proposal) {
  const int64_t before_ms = proposal->has_wait() ? OrOneMinute(proposal->wait().timeout_ms()) : 0;
  proposal->mutable_wait()->MergeFrom(added);
  proposal->mutable_wait()->set_timeout_ms(std::max(before_ms, OrOneMinute(added.timeout_ms())));
}

}  // namespace

// A new password ends the tokens of a user, but not the proposals and approvals.
std::string SignatureOf(Caller caller) {
  caller.token_revision = 0;
  return HeaderOfCaller(caller).SerializeAsString();
}

// A damaged signature gives a caller without rights.
Caller SignerOf(const std::string& signature) {
  etcdserverpb::RequestHeader header;
  return header.ParseFromString(signature) ? CallerOfHeader(header) : Caller();
}

absl::StatusOr<std::string> ReasonOf(const absl::Status& error) {
  const std::optional<Error> refusal = ErrorOf(error);
  if (!refusal.has_value()) return error;
  if (refusal == Error::kLimitReached) return "the write would exceed a limit of keys or bytes";
  return std::string(ErrorStatus(*refusal).message());
}

Caller AuthorOf(const ProposalRecord& record) { return SignerOf(record.author()); }

bool IsAuthor(const Caller& caller, const ProposalRecord& record) {
  const Caller author = AuthorOf(record);
  const bool has_persons = !author.outside_person.empty() && !caller.outside_person.empty();
  return has_persons ? author.outside_person == caller.outside_person : author.user == caller.user;
}

bool HasApproved(const Caller& caller, const ProposalRecord& record) {
  return std::ranges::any_of(record.approvers(),
                             [&](const std::string& one) { return MayBeSigner(caller, one); });
}

absl::Status CheckAuthor(const etcdserverpb::TxnRequest& plan, const AuthView& auth,
                         const PolicySet& policies, const ProposalRecord& record) {
  const Access author(auth, AuthorOf(record));
  return CheckMayTake(ReviewPart::kPropose, plan, policies, author).ok()
             ? absl::OkStatus()
             : ErrorStatus(Error::kAuthorLacksRights);
}

absl::Status CheckReviewer(const Caller& caller, const etcdserverpb::TxnRequest& plan,
                           const AuthView& auth, const PolicySet& policies,
                           const ProposalRecord& record) {
  if (!auth.enabled) return ErrorStatus(Error::kReviewWithoutUsers);
  if (MayBeSigner(caller, record.author())) return ErrorStatus(Error::kOwnProposal);
  return CheckMayTake(ReviewPart::kApprove, plan, policies, Access(auth, caller));
}

void CountApprovals(const etcdserverpb::TxnRequest& plan, const AuthView& auth,
                    const PolicySet& policies, ProposalRecord* record) {
  Proposal& proposal = *record->mutable_proposal();
  proposal.set_approvals_needed(
      std::max(ApprovalsFor(plan, policies), record->needs_no_review() ? 0 : 1));
  const Strategy strategy = StrategyFor(plan, policies, proposal.rollout().strategy());
  if (!strategy.stages().empty() && proposal.undoes() == 0)
    *proposal.mutable_rollout()->mutable_strategy() = strategy;
  for (int i = std::min(record->approvers_size(), proposal.approvers_size()) - 1; i >= 0; --i) {
    const Access approver(auth, SignerOf(record->approvers(i)));
    if (!CheckMayTake(ReviewPart::kApprove, plan, policies, approver).ok()) DropApproval(i, record);
  }
}

absl::StatusOr<std::string> WhyOutdated(const etcdserverpb::TxnRequest& plan, const KeySpace& keys,
                                        const AuthView& auth, const PolicySet& policies,
                                        ProposalRecord record) {
  ASSIGN_OR_RETURN(const Branches branches, ChooseBranches(plan, keys));
  if (!branches.front()) return "somebody has written one of its keys";
  if (!CheckAuthor(plan, auth, policies, record).ok()) return "its author may no longer propose it";
  const Proposal& proposal = record.proposal();
  const std::string strategy = proposal.rollout().strategy().SerializeAsString();
  CountApprovals(plan, auth, policies, &record);
  if (proposal.approvers_size() < proposal.approvals_needed()) return "it needs more approvals now";
  const Strategy& now = proposal.rollout().strategy();
  return now.SerializeAsString() == strategy && CheckStages(plan, policies, now).ok()
             ? ""
             : kOtherStagesNow;
}

absl::Status CheckSteerer(const Caller& caller, bool promotes, const etcdserverpb::TxnRequest& plan,
                          const AuthView& auth, const PolicySet& policies,
                          const ProposalRecord& record) {
  if (auth.CheckAdmin(caller).ok()) return absl::OkStatus();
  const datum::policy::Rollout& rollout = record.proposal().rollout();
  const int required = StrategyFor(plan, policies).stages_size();
  // The last stage checks that each key was tried, so skipping it needs root too.
  const bool is_last = rollout.stage() + 1 == rollout.strategy().stages_size();
  if (promotes && required > 0 && (rollout.stage() < required || is_last))
    return ErrorStatus(Error::kRoleNeeded,
                       "under a policy, only root can skip its stages or the last one");
  const Access access(auth, caller);
  if (IsAuthor(caller, record) || CheckMayTake(ReviewPart::kApprove, plan, policies, access).ok())
    return absl::OkStatus();
  return CheckMayWrite(plan, access);
}

absl::Status WithdrawAllOf(std::string_view user, int64_t time_ms, PolicyTable* table) {
  const std::shared_ptr<const PolicyState> before = table->state();
  for (const auto& [id, stored] : before->proposals) {
    ProposalRecord record = *stored;
    Proposal& proposal = *record.mutable_proposal();
    if (proposal.state() != Proposal::OPEN) continue;
    const auto& names = proposal.approvers();
    const auto approval =
        static_cast<int>(std::find(names.begin(), names.end(), user) - names.begin());
    if (proposal.author() == user) {
      proposal.set_state(Proposal::WITHDRAWN);
      proposal.set_closed_at_ms(time_ms);
      proposal.set_reason("its author was deleted");
    } else if (approval < std::min(names.size(), record.approvers_size())) {
      DropApproval(approval, &record);
    } else {
      continue;
    }
    RETURN_IF_ERROR(table->UpdateProposal(std::move(record)));
  }
  return absl::OkStatus();
}

absl::Status Review::CheckPuts(const etcdserverpb::TxnRequest& plan,
                               int64_t checked_edition) const {
  PolicyCheck check(&policies(), checked_edition);
  check.Add(plan, {true});
  return check.CheckPuts();
}

absl::StatusOr<Proposal> Review::Propose(const etcdserverpb::InternalRaftRequest& request) {
  const etcdserverpb::TxnRequest& plan = request.txn();
  const datum::policy::Command::Propose& wanted = request.policy().propose();
  if (!parts_.auth->enabled && !wanted.begins()) return ErrorStatus(Error::kReviewWithoutUsers);
  RETURN_IF_ERROR(CheckWantedRollout(plan, policies(), wanted));
  ASSIGN_OR_RETURN(const Branches branches, ChooseBranches(plan, *parts_.keys));
  if (!branches.front()) return ErrorStatus(Error::kPlanOutdated);
  RETURN_IF_ERROR(CheckPuts(plan, request.checked_edition()));
  for (const auto& [id, record] : parts_.table->state()->proposals) {
    const Proposal& other = record->proposal();
    if (other.digest() != wanted.digest() || !IsAuthor(*parts_.caller, *record)) continue;
    // The digest does not cover the stages from policies, which may have changed since.
    if (!CheckStages(plan, policies(), other.rollout().strategy()).ok()) continue;
    if (ProposalAt(parts_.time_ms, other).state() == Proposal::OPEN) return other;
  }
  record_.set_author(SignatureOf(*parts_.caller));
  proposal().set_author(user());
  proposal().set_message(request.apply_message());
  proposal().set_digest(wanted.digest());
  proposal().set_proposed_at_ms(parts_.time_ms);
  proposal().set_expires_at_ms(parts_.time_ms + 1000 * wanted.ttl_seconds());
  proposal().set_change_count(plan.success_size());
  proposal().set_common_prefix(CommonPrefixOf(plan));
  if (request.has_wait()) *proposal().mutable_wait() = request.wait();
  if (wanted.has_strategy()) *proposal().mutable_rollout()->mutable_strategy() = wanted.strategy();
  record_.set_needs_no_review(wanted.begins());
  if (parts_.table->has_seats()) {
    record_.set_prefix(wanted.prefix());
    ASSIGN_OR_RETURN(const int64_t undone, FindUndone(plan, *parts_.keys, *parts_.table->state()));
    proposal().set_undoes(undone);
  }
  if (proposal().undoes() != 0 && wanted.has_strategy()) {
    Strategy& strategy = *proposal().mutable_rollout()->mutable_strategy();
    strategy = StrategyFor(plan, policies(), strategy);
    strategy.set_bake_ms(1);
  }
  CountApprovals(plan, *parts_.auth, policies(), &record_);
  if (wanted.begins()) BeginRollout();
  RETURN_IF_ERROR(parts_.table->AddProposal(plan, &record_));
  return proposal();
}

absl::Status Review::Load(int64_t id) {
  const ProposalRecord* const found = parts_.table->state()->FindProposal(id);
  if (found == nullptr) return ErrorStatus(Error::kProposalNotFound);
  ASSIGN_OR_RETURN(plan_, ReadOutline(*parts_.state, id));
  if (!CheckMayRead(plan_, access_).ok()) return ErrorStatus(Error::kProposalNotFound);
  record_ = *found;
  proposal() = ProposalAt(parts_.time_ms, found->proposal());
  return absl::OkStatus();
}

absl::Status Review::CheckMayReview() const {
  return CheckReviewer(*parts_.caller, plan_, *parts_.auth, policies(), record_);
}

void Review::AddApproval() {
  CountApprovals(plan_, *parts_.auth, policies(), &record_);
  if (HasApproved(*parts_.caller, record_)) return;
  record_.add_approvers(SignatureOf(*parts_.caller));
  proposal().add_approvers(user());
}

absl::StatusOr<Proposal> Review::Approve(const etcdserverpb::InternalRaftRequest& command,
                                         WritePlan write) {
  const datum::policy::ApproveRequest& request = command.policy().approve();
  RETURN_IF_ERROR(Load(request.id()));
  RETURN_IF_ERROR(CheckMayReview());
  if (request.digest() != proposal().digest()) return ErrorStatus(Error::kOtherDigest);
  const Proposal::State state = proposal().state();
  if (state == Proposal::OUTDATED ||
      (state == Proposal::WRITTEN && HasApproved(*parts_.caller, record_))) {
    return proposal();
  }
  if (state != Proposal::OPEN) return ClosedError(proposal());
  if (command.has_wait()) AddWait(command.wait(), &proposal());
  if (IsRolling(proposal())) return Save(Proposal::OPEN);
  RETURN_IF_ERROR(CheckAuthor(plan_, *parts_.auth, policies(), record_));
  ASSIGN_OR_RETURN(const Branches branches, ChooseBranches(plan_, *parts_.keys));
  if (!branches.front()) return Save(Proposal::OUTDATED);
  RETURN_IF_ERROR(CheckPuts(plan_, command.checked_edition()));
  if (!CheckStages(plan_, policies(), proposal().rollout().strategy()).ok())
    return ErrorStatus(Error::kStagesNeeded, std::string(kOtherStagesNow) +
                                                 ". Withdraw the proposal, and propose it again");
  AddApproval();
  if (proposal().approvers_size() < proposal().approvals_needed()) return Save(Proposal::OPEN);
  if (!proposal().has_rollout()) return WriteNow(write);
  BeginRollout();
  return Save(Proposal::OPEN);
}

void Review::BeginRollout() {
  proposal().mutable_rollout()->set_has_begun(true);
  const Strategy& strategy = proposal().rollout().strategy();
  proposal().set_expires_at_ms(proposal().expires_at_ms() +
                               strategy.stages_size() * strategy.bake_ms());
  record_.set_based_on(parts_.revision);
  record_.set_parent(parts_.parent);
}

absl::StatusOr<Proposal> Review::WriteNow(WritePlan write) {
  datum::config::Review note;
  note.set_proposal(proposal().id());
  *note.mutable_approvers() = proposal().approvers();
  const datum::policy::Rollout& rollout = proposal().rollout();
  *note.mutable_stages() = rollout.strategy().stages();
  note.set_bake_ms(rollout.strategy().bake_ms());
  note.set_canaries(record_.canaries_size());
  note.set_promoted_stages(rollout.promoted_size());
  RETURN_IF_ERROR(AddProposedValues(*parts_.state, proposal().id(), &plan_));
  // Taking an undo back is a new attempt, and needs its stages.
  if (parts_.table->has_seats() && proposal().has_rollout() && proposal().undoes() == 0) {
    ASSIGN_OR_RETURN(*record_.mutable_undo_digest(), DigestOfUndo(plan_, *parts_.keys));
  }
  ASSIGN_OR_RETURN(const int64_t revision,
                   write({plan_, AuthorOf(record_), MessageWithReview(proposal().message(), note),
                          proposal().has_wait() ? &proposal().wait() : nullptr}));
  proposal().set_revision(revision);
  if (!record_.undo_digest().empty()) proposal().mutable_rollout()->set_has_quick_undo(true);
  return Save(Proposal::WRITTEN);
}

absl::StatusOr<Proposal> Review::Steer(const datum::policy::SteerRequest& request) {
  using datum::policy::SteerRequest;
  RETURN_IF_ERROR(Load(request.id()));
  if (!proposal().rollout().has_begun()) return ErrorStatus(Error::kNoRollout);
  const bool aborts = request.action() == SteerRequest::ABORT;
  const bool promotes = request.action() == SteerRequest::PROMOTE;
  const Proposal::State state = proposal().state();
  if (state == Proposal::OPEN) HaltIfRestored(parts_.parent, &record_);
  RETURN_IF_ERROR(CheckSteerer(*parts_.caller, promotes, plan_, *parts_.auth, policies(), record_));
  if ((aborts && state == Proposal::ABORTED) || (promotes && state == Proposal::WRITTEN))
    return proposal();
  if (state != Proposal::OPEN) return ClosedError(proposal());
  if (aborts) return End(Proposal::ABORTED, request.reason());
  TakeSteer(request, &record_);
  if (parts_.table->has_seats() && request.action() == SteerRequest::RESUME)
    record_.clear_untried();
  return Save(Proposal::OPEN);
}

absl::StatusOr<Proposal> Review::Step(const etcdserverpb::InternalRaftRequest& command,
                                      WritePlan write) {
  const datum::policy::RolloutStep& step = command.policy().step();
  RETURN_IF_ERROR(Load(step.id()));
  if (!IsRolling(proposal())) return ErrorStatus(Error::kNoRollout);
  if (step.has_fail()) {
    if (step.fail().has_culprit()) *record_.mutable_culprit() = step.fail().culprit();
    if (parts_.table->has_seats()) {
      RETURN_IF_ERROR(AddProposedValues(*parts_.state, step.id(), &plan_));
      for (const etcdserverpb::RequestOp& edit : plan_.success())
        record_.add_failed_checksums(base::Crc32c(edit.request_put().value()));
    }
    return End(Proposal::FAILED, step.fail().reason());
  }
  ASSIGN_OR_RETURN(std::string why,
                   WhyOutdated(plan_, *parts_.keys, *parts_.auth, policies(), record_));
  if (!why.empty()) return End(Proposal::OUTDATED, why);
  HaltIfRestored(parts_.parent, &record_);
  if (!TakeStep(step, Canaries(*parts_.table->state()), &record_)) return Save(Proposal::OPEN);
  RETURN_IF_ERROR(CheckPuts(plan_, command.checked_edition()));
  absl::StatusOr<Proposal> written = WriteNow(write);
  // The leader tries again after other refusals.
  if (ErrorOf(written.status()) != Error::kLimitReached) return written;
  record_.clear_undo_digest();
  return End(Proposal::FAILED, *ReasonOf(written.status()));
}

absl::StatusOr<Proposal> Review::End(Proposal::State state, std::string reason) {
  proposal().set_reason(std::move(reason));
  return Save(state);
}

absl::StatusOr<Proposal> Review::Close(const datum::policy::CloseRequest& request,
                                       Proposal::State state) {
  RETURN_IF_ERROR(Load(request.id()));
  if (state == Proposal::REJECTED) {
    RETURN_IF_ERROR(CheckMayReview());
  } else if (!IsAuthor(*parts_.caller, record_)) {
    RETURN_IF_ERROR(parts_.auth->CheckAdmin(*parts_.caller));
  }
  if (proposal().state() == state && proposal().closed_by() == user()) return proposal();
  if (parts_.has_elapsed_time) record_ = *parts_.table->state()->FindProposal(request.id());
  if (proposal().state() != Proposal::OPEN) return ClosedError(proposal());
  return End(state, request.reason());
}

absl::StatusOr<Proposal> Review::Save(Proposal::State state) {
  proposal().set_state(state);
  if (state != Proposal::OPEN) {
    proposal().set_closed_at_ms(parts_.time_ms);
    proposal().set_closed_by(user());
  }
  RETURN_IF_ERROR(parts_.table->UpdateProposal(record_));
  return proposal();
}

}  // namespace store
