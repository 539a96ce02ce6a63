// SPDX-License-Identifier: Apache-2.0

#include "store/policy/review.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/status.h"
#include "store/auth/sender.h"
#include "store/format/errors.h"
#include "store/format/review_note.h"
#include "store/policy/plans.h"
#include "store/policy/policy_check.h"

namespace store {
namespace {

constexpr size_t kCommonPrefixBytesMax = 256;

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

// One name counts as one person too, because a provider may give each client other subjects.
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
  // Half a name, or half a character, would only confuse.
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

}  // namespace

Caller AuthorOf(const ProposalRecord& record) { return SignerOf(record.author()); }

bool IsAuthor(const Caller& caller, const ProposalRecord& record) {
  const Caller author = AuthorOf(record);
  const bool has_persons = !author.outside_person.empty() && !caller.outside_person.empty();
  return has_persons ? author.outside_person == caller.outside_person : author.user == caller.user;
}

bool HasApproved(const Caller& caller, const ProposalRecord& record) {
  return std::any_of(record.approvers().begin(), record.approvers().end(),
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
  proposal.set_approvals_needed(std::max(ApprovalsFor(plan, policies), 1));
  for (int i = std::min(record->approvers_size(), proposal.approvers_size()) - 1; i >= 0; --i) {
    const Access approver(auth, SignerOf(record->approvers(i)));
    if (!CheckMayTake(ReviewPart::kApprove, plan, policies, approver).ok()) DropApproval(i, record);
  }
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
  PolicyCheck check(parts_.table->state()->policies.get(), checked_edition);
  check.Add(plan, {true});
  return check.CheckPuts();
}

absl::StatusOr<Proposal> Review::Propose(const etcdserverpb::InternalRaftRequest& request) {
  if (!parts_.auth->enabled) return ErrorStatus(Error::kReviewWithoutUsers);
  const etcdserverpb::TxnRequest& plan = request.txn();
  const datum::policy::Command::Propose& wanted = request.policy().propose();
  ASSIGN_OR_RETURN(const Branches branches, ChooseBranches(plan, *parts_.keys));
  if (!branches.front()) return ErrorStatus(Error::kPlanOutdated);
  RETURN_IF_ERROR(CheckPuts(plan, request.checked_edition()));
  for (const auto& [id, record] : parts_.table->state()->proposals) {
    const Proposal& other = record->proposal();
    if (other.digest() != wanted.digest() || !IsAuthor(*parts_.caller, *record)) continue;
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
  CountApprovals(plan, *parts_.auth, *parts_.table->state()->policies, &record_);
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
  return CheckReviewer(*parts_.caller, plan_, *parts_.auth, *parts_.table->state()->policies,
                       record_);
}

void Review::AddApproval() {
  CountApprovals(plan_, *parts_.auth, *parts_.table->state()->policies, &record_);
  if (HasApproved(*parts_.caller, record_)) return;
  record_.add_approvers(SignatureOf(*parts_.caller));
  proposal().add_approvers(user());
}

absl::StatusOr<Proposal> Review::Approve(const datum::policy::ApproveRequest& request,
                                         int64_t checked_edition, WritePlan write) {
  RETURN_IF_ERROR(Load(request.id()));
  RETURN_IF_ERROR(CheckMayReview());
  if (request.digest() != proposal().digest()) return ErrorStatus(Error::kOtherDigest);
  const Proposal::State state = proposal().state();
  if (state == Proposal::OUTDATED ||
      (state == Proposal::WRITTEN && HasApproved(*parts_.caller, record_))) {
    return proposal();
  }
  if (state != Proposal::OPEN) return ClosedError(proposal());
  RETURN_IF_ERROR(CheckAuthor(plan_, *parts_.auth, *parts_.table->state()->policies, record_));
  ASSIGN_OR_RETURN(const Branches branches, ChooseBranches(plan_, *parts_.keys));
  if (!branches.front()) return Save(Proposal::OUTDATED);
  RETURN_IF_ERROR(CheckPuts(plan_, checked_edition));
  AddApproval();
  if (proposal().approvers_size() < proposal().approvals_needed()) return Save(Proposal::OPEN);
  datum::config::Review note;
  note.set_proposal(request.id());
  *note.mutable_approvers() = proposal().approvers();
  RETURN_IF_ERROR(AddProposedValues(*parts_.state, request.id(), &plan_));
  ASSIGN_OR_RETURN(const int64_t revision, write(plan_, proposal().author(),
                                                 MessageWithReview(proposal().message(), note)));
  proposal().set_revision(revision);
  return Save(Proposal::WRITTEN);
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
  proposal().set_reason(request.reason());
  return Save(state);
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
