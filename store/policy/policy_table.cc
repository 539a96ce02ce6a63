// SPDX-License-Identifier: Apache-2.0

#include "store/policy/policy_table.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/utf8.h"
#include "store/engine/key_walk.h"
#include "store/format/errors.h"
#include "store/format/review_note.h"
#include "store/policy/plans.h"

namespace store {
namespace {

void AddTo(ProposalBounds* use, const auto& record, int sign = 1) {
  use->count += sign;
  use->bytes += sign * record.plan_bytes();
}

bool Exceeds(const ProposalBounds& use, const ProposalBounds& most) {
  return use.count > most.count || use.bytes > most.bytes;
}

// The oldest closed proposals that must be forgotten to make room for `added`.
std::vector<int64_t> ClosedBeyondBounds(const PolicyState& state, const ProposalRecord& added,
                                        bool only_own) {
  ProposalBounds use = {1, added.plan_bytes()};
  std::vector<const ProposalRecord*> closed;
  for (const auto& [id, record] : state.proposals) {
    if (only_own && record->proposal().author() != added.proposal().author()) continue;
    AddTo(&use, *record);
    if (record->proposal().state() != Proposal::OPEN) closed.push_back(record.get());
  }
  std::vector<int64_t> ids;
  for (const ProposalRecord* record : closed) {
    if (!Exceeds(use, only_own ? kProposalsOfUserMax : kProposalsMax)) break;
    AddTo(&use, *record, -1);
    ids.push_back(record->proposal().id());
  }
  return ids;
}

absl::Status NoRoom(const char* whose, const ProposalBounds& most) {
  return ErrorStatus(Error::kTooManyProposals,
                     absl::StrCat(whose, " may have ", most.count, " with ", most.bytes >> 20,
                                  " MiB in all. Withdraw some, or wait for their review"));
}

// Returns the edition of the removed policy, or 0.
int64_t TakeOut(const std::string& prefix, const std::string& match,
                std::vector<Policy>* policies) {
  const auto found = std::ranges::find_if(*policies, [&](const Policy& policy) {
    return policy.prefix() == prefix && policy.match() == match;
  });
  if (found == policies->end()) return 0;
  const int64_t edition = found->edition();
  policies->erase(found);
  return edition;
}

datum::policy::ProposedValues TakeValues(etcdserverpb::TxnRequest* plan) {
  datum::policy::ProposedValues values;
  for (etcdserverpb::RequestOp& operation : *plan->mutable_success()) {
    if (!operation.has_request_put()) continue;
    values.add_values()->swap(*operation.mutable_request_put()->mutable_value());
  }
  return values;
}

}  // namespace

absl::Status PolicyTable::Load() {
  ASSIGN_OR_RETURN(*Change(), ReadPolicyState(*pending_));
  return absl::OkStatus();
}

PolicyState* PolicyTable::Change() {
  const auto copy = std::make_shared<PolicyState>(*state_);
  state_ = copy;
  return copy.get();
}

absl::StatusOr<int64_t> PolicyTable::Write(std::string_view name,
                                           const google::protobuf::MessageLite* record) {
  int64_t old_bytes = 0;
  const auto measure = [&](std::string_view bytes) { old_bytes = std::ssize(bytes); };
  RETURN_IF_ERROR(pending_->Get(Family::kApplied, name, measure).status());
  numbers_->policy_bytes -= old_bytes;
  if (record == nullptr) {
    pending_->Delete(Family::kApplied, pending_->Copy(name));
  } else {
    const std::string_view bytes = pending_->Copy(record->SerializeAsString());
    pending_->Put(Family::kApplied, pending_->Copy(name), bytes);
    numbers_->policy_bytes += std::ssize(bytes);
  }
  return old_bytes;
}

// No key under review has a lease. So a lease can always end, and its end needs no review.
absl::Status PolicyTable::CheckNoLeases(const Policy& policy) const {
  const PolicySet alone({policy});
  return WalkKeys(*pending_, Family::kLeaseKey, {}, {}, [&](std::string_view record) {
    const std::string_view key = record.substr(std::min(record.size(), kLeaseBytes));
    if (alone.GuardOf(key) == nullptr) return absl::OkStatus();
    return ErrorStatus(
        Error::kLeaseUnderReview,
        KeyInError(key) + " has one. Write it without its lease, or narrow the policy");
  });
}

absl::Status PolicyTable::SetPolicy(Policy policy) {
  std::vector<Policy> policies = state_->policies->all();
  const int64_t replaced = TakeOut(policy.prefix(), policy.match(), &policies);
  size_t schema_bytes = policy.schema().size();
  for (const Policy& other : policies) schema_bytes += other.schema().size();
  if (policies.size() >= kPoliciesMax || schema_bytes > kAllSchemaBytesMax) {
    return ErrorStatus(Error::kTooManyPolicies);
  }
  if (Guards(policy)) RETURN_IF_ERROR(CheckNoLeases(policy));
  PolicyState* const state = Change();
  policy.set_edition(state->counters.edition() + 1);
  state->counters.set_edition(policy.edition());
  if (replaced != 0) {
    RETURN_IF_ERROR(Write(PolicyRecordName(kRuleRecords, replaced), nullptr).status());
  }
  RETURN_IF_ERROR(Write(PolicyRecordName(kRuleRecords, policy.edition()), &policy).status());
  policies.push_back(std::move(policy));
  state->policies = std::make_shared<PolicySet>(std::move(policies));
  return Write(kPolicyCountersName, &state->counters).status();
}

absl::Status PolicyTable::RemovePolicy(const datum::policy::RemoveRequest& request) {
  std::vector<Policy> policies = state_->policies->all();
  const int64_t removed = TakeOut(request.prefix(), request.match(), &policies);
  if (removed == 0) return ErrorStatus(Error::kPolicyNotFound);
  Change()->policies = std::make_shared<PolicySet>(std::move(policies));
  return Write(PolicyRecordName(kRuleRecords, removed), nullptr).status();
}

absl::Status PolicyTable::CheckRoom(const ProposalRecord& added) const {
  ProposalBounds all = {1, added.plan_bytes()};
  ProposalBounds own = all;
  for (const auto& [id, record] : state_->proposals) {
    if (record->proposal().state() != Proposal::OPEN) continue;
    AddTo(&all, *record);
    if (record->proposal().author() == added.proposal().author()) AddTo(&own, *record);
  }
  if (Exceeds(own, kProposalsOfUserMax)) return NoRoom("one user", kProposalsOfUserMax);
  return Exceeds(all, kProposalsMax) ? NoRoom("the cluster", kProposalsMax) : absl::OkStatus();
}

absl::Status PolicyTable::AddProposal(etcdserverpb::TxnRequest plan, ProposalRecord* record) {
  const datum::policy::ProposedValues values = TakeValues(&plan);
  record->set_plan_bytes(static_cast<int64_t>(plan.ByteSizeLong() + values.ByteSizeLong()));
  RETURN_IF_ERROR(CheckRoom(*record));
  PolicyState* const state = Change();
  // Forget the author's own proposals first, so that one user cannot push out those of all others.
  for (const bool only_own : {true, false}) {
    for (const int64_t id : ClosedBeyondBounds(*state, *record, only_own))
      RETURN_IF_ERROR(Forget(id, state));
  }
  const int64_t id = state->counters.proposal_id() + 1;
  state->counters.set_proposal_id(id);
  record->mutable_proposal()->set_id(id);
  RETURN_IF_ERROR(Write(kPolicyCountersName, &state->counters).status());
  RETURN_IF_ERROR(Write(PolicyRecordName(kOutlineRecords, id), &plan).status());
  RETURN_IF_ERROR(Write(PolicyRecordName(kValueRecords, id), &values).status());
  return Store(*record, state);
}

absl::Status PolicyTable::UpdateProposal(ProposalRecord record) {
  return Store(std::move(record), Change());
}

absl::Status PolicyTable::Store(ProposalRecord record, PolicyState* state) {
  const int64_t id = record.proposal().id();
  if (record.proposal().state() != Proposal::OPEN) {
    ASSIGN_OR_RETURN(const int64_t freed, Write(PolicyRecordName(kValueRecords, id), nullptr));
    record.set_plan_bytes(record.plan_bytes() - freed);
    record.clear_untried();
    record.clear_prefix();
    // Clear would keep their memory.
    google::protobuf::RepeatedPtrField<datum::policy::Canary>().Swap(record.mutable_canaries());
  }
  RETURN_IF_ERROR(Write(PolicyRecordName(kProposalRecords, id), &record).status());
  state->proposals[id] = std::make_shared<ProposalRecord>(std::move(record));
  return absl::OkStatus();
}

absl::Status PolicyTable::Forget(int64_t id, PolicyState* state) {
  state->proposals.erase(id);
  RETURN_IF_ERROR(Write(PolicyRecordName(kOutlineRecords, id), nullptr).status());
  return Write(PolicyRecordName(kProposalRecords, id), nullptr).status();
}

absl::Status PolicyTable::AddWait(etcdserverpb::TxnRequest undo, WaitRecord record) {
  datum::policy::ProposedValues values = TakeValues(&undo);
  if (!record.has_values()) values.Clear();
  record.set_plan_bytes(static_cast<int64_t>(undo.ByteSizeLong() + values.ByteSizeLong()));
  ProposalBounds all = {1, record.plan_bytes()};
  ProposalBounds own = all;
  const std::shared_ptr<const PolicyState> before = state_;
  for (const auto& [revision, other] : before->waits) {
    if (other->outcome().is_over()) continue;
    AddTo(&all, *other);
    if (other->author() == record.author()) AddTo(&own, *other);
  }
  if (Exceeds(own, kWaitsOfUserMax) || Exceeds(all, kWaitsMax))
    return ErrorStatus(Error::kTooManyWaits);
  PolicyState* const state = Change();
  for (auto each = before->waits.rbegin(); each != before->waits.rend(); ++each) {
    if (!each->second->outcome().is_over()) continue;
    AddTo(&all, *each->second);
    if (Exceeds(all, kWaitsMax)) RETURN_IF_ERROR(ForgetWait(each->first, state));
  }
  const int64_t id = PlanOfWait(record.outcome().revision());
  RETURN_IF_ERROR(Write(PolicyRecordName(kOutlineRecords, id), &undo).status());
  RETURN_IF_ERROR(Write(PolicyRecordName(kValueRecords, id), &values).status());
  return UpdateWait(std::move(record));
}

absl::Status PolicyTable::UpdateWait(WaitRecord record) {
  const int64_t revision = record.outcome().revision();
  if (record.outcome().has_verdict()) {
    ASSIGN_OR_RETURN(const int64_t freed,
                     Write(PolicyRecordName(kValueRecords, PlanOfWait(revision)), nullptr));
    record.set_plan_bytes(record.plan_bytes() - freed);
    record.clear_has_values();
  }
  RETURN_IF_ERROR(Write(PolicyRecordName(kWaitRecords, revision), &record).status());
  Change()->waits[revision] = std::make_shared<WaitRecord>(std::move(record));
  return absl::OkStatus();
}

absl::Status PolicyTable::ForgetWait(int64_t revision, PolicyState* state) {
  state->waits.erase(revision);
  RETURN_IF_ERROR(Write(PolicyRecordName(kOutlineRecords, PlanOfWait(revision)), nullptr).status());
  return Write(PolicyRecordName(kWaitRecords, revision), nullptr).status();
}

absl::Status PolicyTable::AddReview(const etcdserverpb::TxnRequest& plan, std::string_view author,
                                    std::string_view message, int64_t time_ms) {
  if (!keeps_reviews_) return absl::OkStatus();
  datum::policy::ReviewRecord record;
  record.mutable_common()->set_mod_revision(numbers_->revision);
  record.mutable_common()->set_written_at_ms(time_ms);
  record.mutable_common()->set_written_by(base::AsUtf8(author));
  ShowMessage(message, record.mutable_common());
  // The record of one large revision must not push out all other reviews.
  int64_t room = kReviewBytesMax / 4;
  for (const etcdserverpb::RequestOp& edit : plan.success()) {
    room -= std::ssize(KeyOfEdit(edit));
    if (room < 0) break;
    datum::config::Change* const change = record.add_changes();
    change->set_key(KeyOfEdit(edit));
    change->set_deleted(!edit.has_request_put());
  }
  datum::policy::Counters& counters = Change()->counters;
  counters.set_review(counters.review() + 1);
  counters.set_review_bytes(counters.review_bytes() + static_cast<int64_t>(record.ByteSizeLong()));
  RETURN_IF_ERROR(Write(PolicyRecordName(kReviewRecords, ~counters.review()), &record).status());
  while (counters.review_bytes() > kReviewBytesMax &&
         counters.forgotten_review() < counters.review()) {
    counters.set_forgotten_review(counters.forgotten_review() + 1);
    ASSIGN_OR_RETURN(
        const int64_t freed,
        Write(PolicyRecordName(kReviewRecords, ~counters.forgotten_review()), nullptr));
    counters.set_review_bytes(counters.review_bytes() - freed);
  }
  return Write(kPolicyCountersName, &counters).status();
}

absl::Status PolicyTable::Expire(const ClockRecord& clock, int64_t time_ms, bool is_full) {
  const std::shared_ptr<const PolicyState> before = state_;
  PolicyState* const state = Change();
  for (const auto& [revision, wait] : before->waits) {
    if (IsDue(*wait, time_ms, is_full)) RETURN_IF_ERROR(ForgetWait(revision, state));
  }
  for (const auto& [id, record] : before->proposals) {
    const bool is_closed = record->proposal().state() != Proposal::OPEN;
    if (!IsDue(record->proposal(), clock, time_ms) && !(is_closed && is_full)) continue;
    if (is_closed) {
      RETURN_IF_ERROR(Forget(id, state));
      continue;
    }
    ProposalRecord expired = *record;
    *expired.mutable_proposal() = ProposalAt(INT64_MAX, record->proposal());
    RETURN_IF_ERROR(Store(std::move(expired), state));
  }
  return absl::OkStatus();
}

}  // namespace store
