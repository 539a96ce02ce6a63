// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/rollout_reads.h"

#include <string>
#include <utility>
#include <vector>

#include "server/features/configuration/header.h"
#include "server/features/policy/proposal_reads.h"
#include "store/format/errors.h"
#include "store/policy/plans.h"

namespace server {
namespace {

using datum::policy::OutcomeRequest;
using datum::policy::OutcomeResponse;
using datum::policy::ProgressResponse;
using datum::policy::ShowRequest;

absl::Status ReadRollout(const Gate* gate, const store::View& view, const store::Caller& caller,
                         const ShowRequest& request, ProgressResponse* response) {
  const store::ProposalRecord* const record = view.policy->FindProposal(request.id());
  if (record == nullptr) return store::ErrorStatus(store::Error::kProposalNotFound);
  ASSIGN_OR_RETURN(const auto plan, store::ReadOutline(*view.reader, request.id()));
  const auto seen = policy::AsSeenBy(caller, view, gate->CalendarMs(), *record, plan);
  if (!seen.has_value()) return store::ErrorStatus(store::Error::kProposalNotFound);
  // After a switch to the standby, the other cluster runs the rollout, so this state is stale.
  if (store::IsRolling(*seen)) RETURN_IF_ERROR(gate->CheckInCharge());
  FillHeader(*gate, view.numbers.revision, response->mutable_header());
  *response->mutable_proposal() = *seen;
  if (!record->has_culprit()) return absl::OkStatus();
  *response->mutable_culprit() = record->culprit();
  HideUnreadable({}, store::Access(*view.auth, caller), response->mutable_culprit());
  return absl::OkStatus();
}

void HideInVerdict(const store::Access& access, datum::policy::Verdict* verdict) {
  for (auto* group :
       {verdict->mutable_restarts(), verdict->mutable_refused(), verdict->mutable_pending(),
        verdict->mutable_gone(), verdict->mutable_canaries()}) {
    for (auto& application : *group->mutable_first()) {
      if (application.has_report()) HideUnreadable({}, access, &application);
    }
  }
}

const store::WaitRecord* FindWaitOrUndo(const store::View& view, int64_t revision) {
  if (const store::WaitRecord* const record = view.policy->FindWait(revision)) return record;
  for (const auto& [written, wait] : view.policy->waits) {
    if (revision > 0 && wait->outcome().undone_as() == revision) return wait.get();
  }
  return nullptr;
}

absl::Status ReadOutcome(const Gate* gate, const store::View& view, const store::Caller& caller,
                         const OutcomeRequest& request, OutcomeResponse* response) {
  const store::WaitRecord* const record = FindWaitOrUndo(view, request.revision());
  if (record == nullptr) return store::ErrorStatus(store::Error::kWaitNotFound);
  ASSIGN_OR_RETURN(
      const auto plan,
      store::ReadOutline(*view.reader, store::PlanOfWait(record->outcome().revision())));
  const store::Access access(*view.auth, caller);
  if (!store::CheckMayRead(plan, access).ok())
    return store::ErrorStatus(store::Error::kWaitNotFound);
  if (!record->outcome().is_over()) RETURN_IF_ERROR(gate->CheckInCharge());
  FillHeader(*gate, view.numbers.revision, response->mutable_header());
  datum::policy::Outcome& outcome = *response->mutable_outcome() = record->outcome();
  if (outcome.has_verdict()) HideInVerdict(access, outcome.mutable_verdict());
  if (outcome.has_undo_verdict()) HideInVerdict(access, outcome.mutable_undo_verdict());
  return absl::OkStatus();
}

// Only the leader's answer has a progress.
void TellProgress(const RolloutRunner* runner, const std::string& question,
                  const rpc::UnaryDone& done) {
  const absl::StatusOr<ShowRequest> request = rpc::Decode<ShowRequest>(question);
  ProgressResponse response;
  if (auto own = runner->progress().extract(request.ok() ? request->id() : 0))
    *response.mutable_progress() = std::move(own.mapped());
  rpc::Reply(done, request.status(), response);
}

}  // namespace

RolloutReads::RolloutReads(const Survey::Parts& parts, const Gate* gate, const ViewReads* reads,
                           const RolloutRunner* runner, MethodRegistry* registry)
    : state_(*parts.state),
      survey_(parts, "progress", "/datum.Peer/RolloutReport",
              std::bind_front(TellProgress, runner)) {
  const auto any = [](auto*) { return absl::OkStatus(); };
  registry->AddUnary(kOutcomeMethod, reads->Handler<OutcomeRequest, OutcomeResponse>(
                                         any, std::bind_front(ReadOutcome, gate)));
  const rpc::UnaryHandler read =
      reads->Handler<ShowRequest, ProgressResponse>(any, std::bind_front(ReadRollout, gate));
  registry->AddUnary(kProgressMethod, [this, gate, read](const rpc::Call& call, std::string request,
                                                         rpc::UnaryDone done) {
    read(call, std::move(request),
         std::bind_front(&RolloutReads::AddProgress, this,
                         gate->CallerOf(call).value_or(store::Caller()), std::move(done)));
  });
}

void RolloutReads::AddProgress(const store::Caller& caller, const rpc::UnaryDone& done,
                               const absl::Status& status, const std::string& answer) {
  ProgressResponse stored;
  if (!status.ok() || !rpc::Parse(answer, &stored) || !store::IsRolling(stored.proposal()))
    return done(status, answer);
  ShowRequest question;
  question.set_id(stored.proposal().id());
  const auto combine = [stored, caller,
                        rights = state_.auth()](const std::vector<Survey::Reply>& replies) {
    ProgressResponse whole = stored;
    for (const Survey::Reply& reply : replies) {
      ProgressResponse part;
      reply.Decode(&part);
      if (part.has_progress() && part.progress().stage() == stored.proposal().rollout().stage())
        *whole.mutable_progress() = part.progress();
    }
    if (whole.progress().has_restarts())
      HideUnreadable({}, store::Access(*rights, caller),
                     whole.mutable_progress()->mutable_restarts());
    return whole.SerializeAsString();
  };
  survey_.Ask(question.SerializeAsString(), combine, done);
}

}  // namespace server
