// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/proposal_service.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "base/status.h"
#include "server/features/configuration/edits.h"
#include "server/features/configuration/header.h"
#include "server/features/policy/proposal_reads.h"
#include "store/format/errors.h"
#include "store/kv/txn.h"
#include "store/policy/policy_state.h"
#include "store/policy/review.h"
#include "store/policy/stages.h"

namespace server::policy {
namespace {

namespace api = datum::policy;

constexpr size_t kPlanBytesMax = api::ProposeRequest::PLAN_BYTES_MAX;
constexpr int64_t kDaySeconds = int64_t{24} * 3600;
constexpr int64_t kDefaultTtlSeconds = 7 * kDaySeconds;
constexpr int64_t kTtlSecondsMax = 30 * kDaySeconds;
// A list checks the values of the newest proposals for so long. An approval checks all.
constexpr base::Duration kTimeForValues = std::chrono::milliseconds(200);

void KeysOfProposal(const api::ProposeRequest& request, RequestKeys* keys) {
  KeysOfApply(request.plan(), keys);
}

constexpr Method kPropose = {
    .path = "/datum.policy.Proposals/Propose",
    .routes = {"/datum/v1/proposal/propose"},
    .right = MethodRight::kUser,
    .keys = kKeysBy<api::ProposeRequest, KeysOfProposal>,
    .request_bytes_max = datum::config::ApplyRequest::ENCODED_BYTES_MAX,
    .audited_fields =
        "plan edits key action mod_revision message prefix unchanged_since wait "
        "rollback_on_refusal",
    .load = MethodLoad::kWrite,
};

void KeysOfStart(const api::StartRequest& request, RequestKeys* keys) {
  KeysOfProposal(request.proposal(), keys);
}

constexpr Method kStartRollout = {
    .path = "/datum.policy.Rollouts/Start",
    .routes = {"/datum/v1/rollout/start"},
    .right = MethodRight::kUser,
    .keys = kKeysBy<api::StartRequest, KeysOfStart>,
    .request_bytes_max = datum::config::ApplyRequest::ENCODED_BYTES_MAX,
    .audited_fields =
        "proposal plan edits key action mod_revision message wait rollback_on_refusal strategy "
        "stages bake_ms needs_review",
    .load = MethodLoad::kWrite,
};

// These requests name no keys, but count towards the limits of their users.
constexpr Method OnProposals(const char* path, const char* route, const char* audited,
                             MethodLoad load) {
  return {.path = path,
          .routes = {route},
          .right = MethodRight::kUser,
          .keys = kNoKeys,
          .rate_limit = RateLimit::kAlways,
          .audited_fields = audited,
          .load = load};
}

constexpr Method kListProposals =
    OnProposals("/datum.policy.Proposals/List", "/datum/v1/proposal/list", "", MethodLoad::kNone);
constexpr Method kShowProposal =
    OnProposals("/datum.policy.Proposals/Show", "/datum/v1/proposal/show", "id", MethodLoad::kRead);
constexpr Method kApproveProposal =
    OnProposals("/datum.policy.Proposals/Approve", "/datum/v1/proposal/approve",
                "id digest wait rollback_on_refusal", MethodLoad::kWrite);
constexpr Method kRejectProposal = OnProposals(
    "/datum.policy.Proposals/Reject", "/datum/v1/proposal/reject", "id reason", MethodLoad::kWrite);
constexpr Method kWithdrawProposal =
    OnProposals("/datum.policy.Proposals/Withdraw", "/datum/v1/proposal/withdraw", "id reason",
                MethodLoad::kWrite);
constexpr Method kSteerRollout =
    OnProposals("/datum.policy.Rollouts/Steer", "/datum/v1/rollout/steer", "id action stage reason",
                MethodLoad::kWrite);

absl::Status CheckReason(const std::string& reason) {
  return reason.size() <= store::kMessageBytesMax
             ? absl::OkStatus()
             : absl::InvalidArgumentError("datum: the reason is longer than 1024 bytes");
}

template <typename... Parts>
absl::Status NotProposed(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat("datum: nothing was proposed: ", parts...));
}

absl::Status CheckProposal(const api::ProposeRequest& request) {
  const datum::config::ApplyRequest& plan = request.plan();
  if (request.ttl_seconds() < 0 || request.ttl_seconds() > kTtlSecondsMax) {
    return NotProposed("a proposal can stay open for at most 30 days");
  }
  if (const size_t bytes = plan.ByteSizeLong(); bytes > kPlanBytesMax) {
    return NotProposed("the plan has ", bytes, " bytes, and the limit is ", kPlanBytesMax,
                       ". Split it by prefix");
  }
  if (!plan.bypass_reason().empty()) return NotProposed("a bypass needs no proposal");
  bool has_change = false;
  for (const datum::config::Edit& edit : plan.edits()) {
    if (edit.lease() != 0) return NotProposed(store::KeyInError(edit.key()), " has a lease");
    has_change |= ChangesKey(edit);
  }
  return has_change ? absl::OkStatus() : NotProposed("the plan changes no key");
}

absl::Status PlanOutdated() { return FromStore(store::ErrorStatus(store::Error::kPlanOutdated)); }

}  // namespace

template <typename Request, typename Response, typename Read>
rpc::UnaryHandler ProposalService::Reading(Read read) const {
  return reads_->Handler<Request, Response>(
      [](Request*) { return absl::OkStatus(); },
      [this, read](const store::View& view, const store::Caller& caller, const Request& request,
                   Response* response) {
        FillHeader(*gate_, view.numbers.revision, response->mutable_header());
        const base::TimePoint until = gate_->Now() + kTimeForValues;
        const auto check = [&](int64_t id, const etcdserverpb::TxnRequest& outline) -> std::string {
          etcdserverpb::InternalRaftRequest write;
          *write.mutable_txn() = outline;
          if (gate_->Now() >= until ||
              !store::AddProposedValues(*view.reader, id, write.mutable_txn()).ok())
            return "";
          const store::Access reader(*view.auth, caller);
          return checks_->WhyBroken(until, view, id, write, reader).value_or("");
        };
        return read(view, caller, gate_->CalendarMs(), check, request, response);
      });
}

void ProposalService::Register(MethodRegistry* registry) const {
  registry->AddUnary(kPropose, rpc::TypedUnary(this, &ProposalService::Propose));
  registry->AddUnary(kListProposals,
                     Reading<api::ProposalListRequest, api::ProposalListResponse>(ListProposals));
  registry->AddUnary(kShowProposal, Reading<api::ShowRequest, api::ShowResponse>(ShowProposal));
  registry->AddUnary(kApproveProposal, rpc::TypedUnary(this, &ProposalService::Approve));
  registry->AddUnary(kStartRollout, rpc::TypedUnary(this, &ProposalService::Start));
  registry->AddUnary(kSteerRollout, rpc::TypedUnary(this, &ProposalService::Steer));
  for (const bool rejects : {true, false}) {
    registry->AddUnary(rejects ? kRejectProposal : kWithdrawProposal,
                       rpc::TypedUnary<api::CloseRequest>(
                           std::bind_front(&ProposalService::Close, this, rejects)));
  }
}

rpc::UnaryDone ProposalService::Responder(rpc::UnaryDone done, FindConflict find_conflict) const {
  return [this, done = std::move(done), find_conflict = std::move(find_conflict)](
             const absl::Status& status, const std::string& answer) {
    api::ProposalResponse response;
    const bool is_applied = status.ok() && rpc::Parse(answer, response.mutable_proposal());
    const bool is_outdated = is_applied ? response.proposal().state() == api::Proposal::OUTDATED
                                        : status == PlanOutdated();
    if (!is_outdated || !find_conflict) {
      // The audit log takes its revision from the header.
      const int64_t written = response.proposal().revision();
      FillHeader(*gate_, written != 0 ? written : state_->revision(), response.mutable_header());
      return rpc::Reply(done, status, response);
    }
    // Apply has checked the right to read all these keys.
    reads_->threads()([this, done, find_conflict](const absl::Status& ready) {
      if (!ready.ok()) return done(PlanOutdated(), "");
      done(FromStore(state_->WithView([&](const auto& view) { return find_conflict(*view); })), "");
    });
  };
}

void ProposalService::Propose(const rpc::Call& call, api::ProposeRequest request,
                              rpc::UnaryDone done) const {
  Submit(call, std::move(request), {}, std::move(done));
}

void ProposalService::Start(const rpc::Call& call, api::StartRequest request,
                            rpc::UnaryDone done) const {
  absl::Status checked = store::CheckStrategy(request.strategy());
  checked.Update(NeedsFormat(store::kFormatOfRollouts, gate_->options().format()));
  if (!checked.ok()) return done(checked, "");
  api::Command::Propose how;
  *how.mutable_strategy() = request.strategy();
  how.set_begins(!request.needs_review());
  how.DiscardUnknownFields();
  Submit(call, std::move(*request.mutable_proposal()), how, std::move(done));
}

void ProposalService::Steer(const rpc::Call& call, const api::SteerRequest& request,
                            rpc::UnaryDone done) const {
  if (request.action() == api::SteerRequest::NONE ||
      !api::SteerRequest::Action_IsValid(request.action()))
    return done(
        absl::InvalidArgumentError("datum: the action must be PAUSE, RESUME, PROMOTE or ABORT"),
        "");
  absl::Status checked = CheckReason(request.reason());
  checked.Update(NeedsFormat(store::kFormatOfRollouts, gate_->options().format()));
  if (!checked.ok()) return done(checked, "");
  etcdserverpb::InternalRaftRequest command;
  *command.mutable_policy()->mutable_steer() = request;
  gate_->Publish(call, command, Responder(std::move(done)));
}

void ProposalService::Submit(const rpc::Call& call, api::ProposeRequest request,
                             const api::Command::Propose& how, rpc::UnaryDone done) const {
  const absl::Status checked = CheckProposal(request);
  if (!checked.ok()) return done(checked, "");
  const auto plan =
      std::make_shared<datum::config::ApplyRequest>(std::move(*request.mutable_plan()));
  // An application that was listed now says nothing about the time of the write.
  if (plan->has_wait()) plan->mutable_wait()->clear_expected();
  auto command = CommandOf(plan.get(), gate_->options().max_request_bytes);
  if (!command.ok()) return done(command.status(), "");
  base::Sha256 digest;
  digest.Add(command->SerializeAsString());
  digest.Add(how.SerializeAsString());
  api::Command::Propose& propose = *command->mutable_policy()->mutable_propose() = how;
  propose.set_digest(absl::BytesToHexString(digest.Finish()));
  // A longer prefix than any folder would only make the record large.
  if (gate_->options().format() >= store::kFormatOfSeats && plan->prefix().size() <= 1024)
    propose.set_prefix(plan->prefix());
  propose.set_ttl_seconds(request.ttl_seconds() == 0 ? kDefaultTtlSeconds : request.ttl_seconds());
  done = Responder(std::move(done), [plan](const auto& view) { return ConflictIn(view, *plan); });
  // For keys under review, a proposal to delete them is the only way out of a full store.
  const bool is_full = state_->no_space() || !quota_->HasSpaceAgain();
  if (store::HasPut(command->txn()) || !is_full)
    return space_->Publish(call, *command, std::move(done));
  gate_->Publish(call, *command, std::move(done));
}

void ProposalService::Approve(const rpc::Call& call, const api::ApproveRequest& request,
                              rpc::UnaryDone done) const {
  if (request.digest().size() != 2 * base::kSha256Bytes) {
    return done(
        absl::InvalidArgumentError("datum: an approval needs the proposal's digest of 64 digits"),
        "");
  }
  etcdserverpb::InternalRaftRequest command;
  *command.mutable_policy()->mutable_approve() = request;
  if (const absl::Status checked = CheckWait(request.wait()); !checked.ok())
    return done(checked, "");
  command.set_allocated_wait(command.mutable_policy()->mutable_approve()->release_wait());
  if (command.has_wait()) command.mutable_wait()->clear_expected();
  const auto find_conflict = [id = request.id()](const store::View& view) -> absl::Status {
    if (view.policy->FindProposal(id) == nullptr) return PlanOutdated();
    ASSIGN_OR_RETURN(auto plan, store::ReadOutline(*view.reader, id));
    return ConflictIn(view, RequestOfPlan(std::move(plan)));
  };
  gate_->Publish(call, command, Responder(std::move(done), find_conflict));
}

void ProposalService::Close(bool rejects, const rpc::Call& call, api::CloseRequest request,
                            rpc::UnaryDone done) const {
  if (const absl::Status checked = CheckReason(request.reason()); !checked.ok())
    return done(checked, "");
  etcdserverpb::InternalRaftRequest command;
  api::Command& close = *command.mutable_policy();
  *(rejects ? close.mutable_reject() : close.mutable_withdraw()) = std::move(request);
  gate_->Publish(call, command, Responder(std::move(done)));
}

void ProposalService::EndExpired() {
  if (gate_->Now() < expire_at_) return;
  expire_at_ = gate_->Now() + std::chrono::seconds(1);
  const raft::NodeStatus status = gate_->replica().status();
  if (status.leader != status.self || !gate_->CheckInCharge().ok()) return;
  const int64_t time_ms = gate_->CalendarMs();
  // Keep a closed proposal this long, because a client may repeat the call that has closed it.
  constexpr int64_t kKeptIfFullMs = 10'000;
  const bool is_full = state_->no_space();
  bool is_due = false;
  const auto look = [&](const std::shared_ptr<const store::View>& view) {
    for (const auto& [id, record] : view->policy->proposals) {
      const store::Proposal& proposal = record->proposal();
      const bool must_go = is_full && proposal.state() != store::Proposal::OPEN;
      is_due |= must_go ? std::abs(time_ms - proposal.closed_at_ms()) >= kKeptIfFullMs
                        : store::IsDue(proposal, view->clock(), time_ms);
    }
    for (const auto& [revision, wait] : view->policy->waits)
      is_due |= store::IsDue(*wait, time_ms, is_full);
    return absl::OkStatus();
  };
  // The format needs no check: a cluster with a proposal or a wait also knows this command.
  if (!state_->WithView(look).ok() || !is_due) return;
  etcdserverpb::InternalRaftRequest command;
  command.set_by_server(true);
  command.set_time_ms(static_cast<uint64_t>(time_ms));
  command.mutable_policy()->set_expire(true);
  gate_->replica().Publish(command.SerializeAsString(), expire_at_,
                           [](const raft::PublishOutcome&) {});
}

}  // namespace server::policy
