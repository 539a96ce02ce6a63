// SPDX-License-Identifier: Apache-2.0

#include "store/policy/waits.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/status.h"
#include "store/format/errors.h"
#include "store/format/review_note.h"
#include "store/policy/plans.h"
#include "store/policy/policy_check.h"
#include "store/policy/refusal.h"
#include "store/policy/stages.h"

namespace store {
namespace {

// Writes the undo and returns "", or returns why the undo cannot be written.
absl::StatusOr<std::string> Undo(const Review::Parts& parts, const LeaseTable& leases,
                                 etcdserverpb::TxnRequest undo, Review::WritePlan write,
                                 WaitRecord* record) {
  const int64_t revision = record->outcome().revision();
  const PolicySet& policies = *parts.table->state()->policies;
  const Caller author = SignerOf(record->author());
  const Access access(*parts.auth, author);
  if (record->outcome().is_replaced()) return "one of its keys has changed again";
  if (record->parent() != parts.parent) return "the cluster was restored";
  if (!record->has_values()) return "the old values have more than 8 MiB";
  if (!CheckMayWrite(undo, access).ok() &&
      !CheckMayTake(ReviewPart::kPropose, undo, policies, access).ok())
    return "its author may no longer write these keys";
  RETURN_IF_ERROR(AddProposedValues(*parts.state, PlanOfWait(revision), &undo));
  // The owner of such a key is gone, so nobody would ever delete the key again.
  const auto has_lost_lease = [&](const etcdserverpb::RequestOp& edit) {
    return edit.request_put().lease() != 0 && !leases.Exists(edit.request_put().lease());
  };
  auto& edits = *undo.mutable_success();
  edits.erase(std::remove_if(edits.begin(), edits.end(), has_lost_lease), edits.end());
  if (edits.empty()) return "the leases of its keys have ended";

  PolicyCheck check(&policies, /*checked_edition=*/INT64_MAX);
  check.Add(undo, {true});
  if (!check.CheckPuts().ok()) return ReasonOf(check.CheckPuts());
  ASSIGN_OR_RETURN(const Policy* const guard, check.FindReview(*parts.keys));
  std::string message = MessageOfUndo(revision);
  if (guard != nullptr) {
    datum::config::Review note;
    note.set_bypass_reason(record->bypass_reason().empty() ? "an automatic undo"
                                                           : record->bypass_reason());
    message = MessageWithReview(message, note);
  }
  const absl::StatusOr<int64_t> written = write({.plan = undo,
                                                 .author = author,
                                                 .message = message,
                                                 .has_review = guard != nullptr,
                                                 .is_undo = true});
  if (!written.ok()) return ReasonOf(written.status());
  record->mutable_outcome()->set_undone_as(*written);
  return "";
}

// Says what went wrong after the write. Empty if the applications have accepted the change.
std::string FlawOf(const datum::policy::Outcome& outcome) {
  const datum::policy::Verdict& verdict = outcome.verdict();
  if (outcome.undone_as() != 0)
    return "it was refused, and rolled back as revision " + std::to_string(outcome.undone_as());
  if (verdict.refused().count() > 0 || verdict.gone().count() > 0 || verdict.is_late())
    return "not all applications have accepted it";
  return outcome.is_replaced() ? "one of its keys has changed again before the verdict" : "";
}

// Copies the result into the rollout's record, which is kept longer than the wait's record.
absl::Status NoteInRollout(const datum::policy::Outcome& outcome, PolicyTable* table) {
  for (const auto& [id, found] : table->state()->proposals) {
    if (!found->proposal().has_rollout() || found->proposal().revision() != outcome.revision())
      continue;
    ProposalRecord record = *found;
    record.mutable_proposal()->set_reason(FlawOf(outcome));
    return table->UpdateProposal(std::move(record));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status BeginWait(const Review::Parts& parts, const etcdserverpb::TxnRequest& plan,
                       const datum::config::Wait& wait, const Caller& author,
                       const std::string& bypass_reason) {
  const int64_t revision = parts.revision + 1;
  WaitRecord record;
  record.set_has_values(wait.rollback_on_refusal());
  const KeySpace names = parts.keys->WithoutValues();
  etcdserverpb::TxnRequest undo;
  size_t bytes = 0;
  for (const etcdserverpb::RequestOp& edit : plan.success()) {
    const std::string& key = KeyOfEdit(edit);
    const auto put_back = [&](const Datum& old) {
      etcdserverpb::PutRequest& put = *undo.add_success()->mutable_request_put();
      put.set_key(key);
      put.set_lease(old.lease);
      bytes += old.value_bytes();
      if (bytes > kUndoBytesMax) record.clear_has_values();
      if (record.has_values()) put.set_value(std::string(old.value));
    };
    ASSIGN_OR_RETURN(const bool exists,
                     (record.has_values() ? *parts.keys : names).Get(key, kNewest, put_back));
    if (!exists && !edit.has_request_put()) continue;
    if (!exists) undo.add_success()->mutable_request_delete_range()->set_key(key);
    etcdserverpb::Compare& compare = *undo.add_compare();
    compare.set_key(key);
    compare.set_target(etcdserverpb::Compare::MOD);
    compare.set_mod_revision(edit.has_request_put() ? revision : 0);
  }
  if (undo.success().empty()) return absl::OkStatus();
  record.mutable_outcome()->set_revision(revision);
  *record.mutable_outcome()->mutable_wait() = wait;
  record.mutable_outcome()->mutable_wait()->set_timeout_ms(OrOneMinute(wait.timeout_ms()));
  record.set_author(SignatureOf(author));
  record.set_parent(parts.parent);
  record.set_bypass_reason(bypass_reason);
  return parts.table->AddWait(std::move(undo), std::move(record));
}

absl::StatusOr<datum::policy::Outcome> JudgeWait(const Review::Parts& parts,
                                                 const LeaseTable& leases,
                                                 const datum::policy::WaitStep& step,
                                                 Review::WritePlan write) {
  const WaitRecord* const found = parts.table->state()->FindWait(step.revision());
  if (found == nullptr) return ErrorStatus(Error::kWaitNotFound);
  WaitRecord record = *found;
  datum::policy::Outcome& outcome = *record.mutable_outcome();
  if (!step.has_verdict()) {
    record.set_expected(step.expected());
    RETURN_IF_ERROR(parts.table->UpdateWait(std::move(record)));
    return datum::policy::Outcome();
  }
  if (outcome.is_over() ||
      step.verdict().revision() != std::max(outcome.revision(), outcome.undone_as()))
    return ErrorStatus(Error::kStepOutdated);
  if (outcome.has_verdict()) {
    *outcome.mutable_undo_verdict() = step.verdict();
  } else {
    *outcome.mutable_verdict() = step.verdict();
    ASSIGN_OR_RETURN(auto undo, ReadOutline(*parts.state, PlanOfWait(step.revision())));
    ASSIGN_OR_RETURN(const Branches branches, ChooseBranches(undo, *parts.keys));
    outcome.set_is_replaced(!branches.front());
    if (outcome.wait().rollback_on_refusal() && IsRefusal(step.verdict())) {
      ASSIGN_OR_RETURN(*outcome.mutable_undo_failure(),
                       Undo(parts, leases, std::move(undo), write, &record));
    }
    RETURN_IF_ERROR(NoteInRollout(outcome, parts.table));
  }
  outcome.set_is_over(outcome.undone_as() == 0 || outcome.has_undo_verdict());
  record.set_ended_at_ms(parts.time_ms);
  RETURN_IF_ERROR(parts.table->UpdateWait(record));
  return outcome;
}

}  // namespace store
