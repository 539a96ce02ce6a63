// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/policy_service.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/status.h"
#include "server/features/configuration/edits.h"
#include "server/features/configuration/header.h"
#include "server/features/policy/value_validator.h"
#include "store/kv/view.h"
#include "store/policy/plans.h"
#include "store/policy/policy_check.h"
#include "store/policy/policy_state.h"
#include "store/policy/stages.h"
#include "store/policy/undo.h"

namespace server::policy {
namespace {

namespace api = datum::policy;

constexpr size_t kViolationsMax = 100;
constexpr size_t kPolicyBytesMax = 2 * values::Schema::kTextBytesMax;
// A page is short, because other scans wait for it.
constexpr base::Duration kScanPageTime = std::chrono::milliseconds(100);

void KeysOfPolicy(const auto& request, RequestKeys* keys) {
  keys->AddPrefix(request.policy().prefix());
}
void KeysOfCheck(const api::CheckRequest& request, RequestKeys* keys) {
  KeysOfApply(request.plan(), keys);
}
void KeysOfSyntax(const api::SyntaxRequest& file, RequestKeys* keys) { keys->AddKey(file.name()); }

constexpr Method kSetPolicy = {
    .path = "/datum.policy.Policies/Set",
    .routes = {"/datum/v1/policy/set"},
    .right = MethodRight::kAdmin,
    .keys = kKeysBy<api::SetRequest, KeysOfPolicy<api::SetRequest>>,
    .rate_limit = RateLimit::kNever,
    .request_bytes_max = kPolicyBytesMax,
    .audited_fields =
        "policy prefix match syntax schema approvals language spring proposer_roles approver_roles "
        "rollout stages bake_ms recipients",
};

constexpr Method kRemovePolicy = {
    .path = "/datum.policy.Policies/Remove",
    .routes = {"/datum/v1/policy/remove"},
    .right = MethodRight::kAdmin,
    .keys = kPrefixOf<api::RemoveRequest>,
    .rate_limit = RateLimit::kNever,
    .audited_fields = "prefix match",
};

constexpr Method kListPolicy = {
    .path = "/datum.policy.Policies/List",
    .routes = {"/datum/v1/policy/list"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
};

constexpr Method kScanPolicy = {
    .path = "/datum.policy.Policies/Scan",
    .routes = {"/datum/v1/policy/scan"},
    .right = MethodRight::kAdmin,
    .keys = kKeysBy<api::ScanRequest, KeysOfPolicy<api::ScanRequest>>,
    .rate_limit = RateLimit::kNever,
    .request_bytes_max = kPolicyBytesMax,
    .audited_fields = "policy prefix match",
    .load = MethodLoad::kRead,
};

constexpr Method kCheckPolicy = {
    .path = "/datum.policy.Policies/Check",
    .routes = {"/datum/v1/policy/check"},
    .right = MethodRight::kUser,
    .keys = kKeysBy<api::CheckRequest, KeysOfCheck>,
    .request_bytes_max = datum::config::ApplyRequest::ENCODED_BYTES_MAX,
    .audited_fields = "plan edits key action",
    .load = MethodLoad::kRead,
};

constexpr Method kCheckSyntax = {
    .path = "/datum.policy.Policies/CheckSyntax",
    .routes = {"/datum/v1/policy/syntax"},
    .right = MethodRight::kUser,
    .keys = kKeysBy<api::SyntaxRequest, KeysOfSyntax>,
    .rate_limit = RateLimit::kAlways,
    .audited_fields = "name",
    .audited_by_default = false,
};

// An older client cannot see the newer fields, and would drop them unnoticed.
absl::Status CheckLossIsMeant(const store::PolicySet& present, const store::Policy& wanted,
                              bool drops_recipients) {
  for (const store::Policy& old : present.all()) {
    if (old.prefix() != wanted.prefix() || old.match() != wanted.match()) continue;
    if (store::Seals(old) && !store::Seals(wanted) && !drops_recipients) {
      return absl::FailedPreconditionError(
          "datum: the policy would lose its recipients. Use a newer datumctl, or drops_recipients");
    }
    if (old.edition() != wanted.edition() && store::HasWiderFields(old) &&
        !store::HasWiderFields(wanted)) {
      return absl::FailedPreconditionError(
          "datum: the policy would lose its roles, stages or Spring's rules. Use a newer datumctl, "
          "or name the edition that you replace");
    }
  }
  return absl::OkStatus();
}

void AddSealings(const etcdserverpb::TxnRequest& plan, const store::PolicySet& policies,
                 api::CheckResponse* response) {
  std::map<std::set<std::string>, std::set<std::string>> keys_by_recipients;
  for (const etcdserverpb::Compare& compare : plan.compare()) {
    std::set<std::string> recipients = policies.RecipientsOf(compare.key());
    if (!recipients.empty() && compare.range_end().empty())
      keys_by_recipients[std::move(recipients)].insert(compare.key());
  }
  for (const auto& [recipients, keys] : keys_by_recipients) {
    api::CheckResponse::Sealing* const sealing = response->add_sealings();
    sealing->mutable_recipients()->Assign(recipients.begin(), recipients.end());
    sealing->mutable_keys()->Assign(keys.begin(), keys.end());
  }
}

// Finds one page of the present keys that break a policy. `validator` has only the request's
// policy. The page also ends when `is_late` returns true.
absl::Status ScanKeys(const store::View& view, const ValueValidator& validator,
                      const api::ScanRequest& request, absl::FunctionRef<bool()> is_late,
                      api::ScanResponse* response) {
  constexpr size_t kPageBytesMax = 256 << 10;
  const store::Policy& policy = request.policy();
  ASSIGN_OR_RETURN(const auto schema, validator.SchemaOf(validator.policies().all()[0]));
  if (schema != nullptr && request.page().empty())
    response->mutable_schema_notes()->Assign(schema->unchecked().begin(),
                                             schema->unchecked().end());
  const store::Access all(*view.auth, store::Caller::Server());
  const SpringFiles spring(&view, &all, etcdserverpb::TxnRequest::default_instance());
  const NacosTypes types(&view, etcdserverpb::TxnRequest::default_instance());
  size_t page_bytes = 0;
  const auto check = [&](std::string_view key, const store::Datum& datum) -> absl::Status {
    if (validator.policies().Find(key, [](const auto&) { return true; }) == nullptr)
      return absl::OkStatus();
    ASSIGN_OR_RETURN(ValidationResult result, validator.Check(key, datum.value, types, spring));
    if (datum.lease != 0 && store::Guards(policy)) {
      result.violation.emplace().set_key(std::string(key));
      result.violation->set_reason("it has a lease, so it cannot be under review");
    }
    response->set_covered(response->covered() + 1);
    response->set_unchecked(response->unchecked() + (result.is_unchecked ? 1 : 0));
    if (!result.violation.has_value()) return absl::OkStatus();
    page_bytes += result.violation->ByteSizeLong();
    *response->add_violations() = *std::move(result.violation);
    return absl::OkStatus();
  };
  absl::Status checked;
  const auto visit = [&](std::string_view key, const store::Datum& datum) {
    checked = check(key, datum);
    if (page_bytes >= kPageBytesMax || is_late()) response->set_next(std::string(key) + '\0');
    return checked.ok() && response->next().empty();
  };
  const std::string end = store::EndOfPrefix(policy.prefix());
  RETURN_IF_ERROR(
      view.keys()
          .WithoutValues(!store::ChecksValues(policy))
          .Scan({std::max(policy.prefix(), request.page()), end}, store::kNewest, visit));
  return checked;
}

}  // namespace

void PolicyService::Register(MethodRegistry* registry) const {
  registry->AddUnary(kSetPolicy, rpc::TypedUnary(this, &PolicyService::Set));
  registry->AddUnary(kRemovePolicy, rpc::TypedUnary(this, &PolicyService::Remove));
  registry->AddUnary(kScanPolicy, rpc::TypedUnary(this, &PolicyService::Scan));
  registry->AddUnary(kCheckPolicy, rpc::TypedUnary(this, &PolicyService::Check));
  registry->AddUnary(kCheckSyntax, rpc::TypedUnary(this, &PolicyService::Syntax));
  const auto list = [this](const store::View& view, const store::Caller& caller,
                           const api::ListRequest&, api::ListResponse* response) {
    FillHeader(*gate_, view.numbers.revision, response->mutable_header());
    for (const store::Policy& policy : view.policy->policies->all())
      *response->add_policies() = policy;
    return view.auth->CheckAdmin(caller);
  };
  registry->AddUnary(kListPolicy, reads_->Handler<api::ListRequest, api::ListResponse>(
                                      [](auto*) { return absl::OkStatus(); }, list));
}

void PolicyService::Set(const rpc::Call& call, api::SetRequest request,
                        const rpc::UnaryDone& done) const {
  etcdserverpb::InternalRaftRequest command;
  command.mutable_policy()->mutable_set()->Swap(request.mutable_policy());
  const auto vet =
      [this, drops = request.drops_recipients()](const store::Policy& policy) -> absl::Status {
    RETURN_IF_ERROR(
        ValueValidator::ForNew(policy, gate_->options().format(), checks_->memory()).status());
    return FromStore(state_->WithView([&](const auto& view) {
      return CheckLossIsMeant(*view->policy->policies, policy, drops);
    }));
  };
  // `call` is valid until `done` is called.
  writes_->RunWhenCurrent(call, "set", command.ByteSizeLong(),
                          [this, &call, vet, command, done](const absl::Status& ready) {
                            const absl::Status checked =
                                ready.ok() ? vet(command.policy().set()) : ready;
                            if (!checked.ok()) return done(checked, "");
                            gate_->Publish(call, command, done);
                          });
}

void PolicyService::Remove(const rpc::Call& call, api::RemoveRequest request,
                           rpc::UnaryDone done) const {
  etcdserverpb::InternalRaftRequest command;
  *command.mutable_policy()->mutable_remove() = std::move(request);
  gate_->Publish(call, command, std::move(done));
}

template <typename Response, typename Read>
void PolicyService::ReadInQueue(const rpc::Call& call, const std::string& lane, size_t bytes,
                                Read read, rpc::UnaryDone done) const {
  const auto answer = [this, &call, read](Response* response) -> absl::Status {
    ASSIGN_OR_RETURN(const store::Caller caller, gate_->CallerOf(call));
    return FromStore(state_->WithView([&](const std::shared_ptr<const store::View>& view) {
      FillHeader(*gate_, view->numbers.revision, response->mutable_header());
      return read(*view, caller, response);
    }));
  };
  dry_runs_->RunWhenCurrent(call, lane, bytes,
                            [answer, done = std::move(done)](const absl::Status& ready) {
                              Response response;
                              const absl::Status status = ready.ok() ? answer(&response) : ready;
                              rpc::Reply(done, status, response);
                            });
}

void PolicyService::Scan(const rpc::Call& call, const api::ScanRequest& request,
                         rpc::UnaryDone done) const {
  const auto scan = [this, request](const store::View& view, const store::Caller& caller,
                                    api::ScanResponse* response) -> absl::Status {
    RETURN_IF_ERROR(view.auth->CheckAdmin(caller));
    ASSIGN_OR_RETURN(
        const auto validator,
        ValueValidator::ForNew(request.policy(), gate_->options().format(), checks_->memory()));
    const base::TimePoint until = gate_->Now() + kScanPageTime;
    return ScanKeys(view, *validator, request, [&] { return gate_->Now() >= until; }, response);
  };
  ReadInQueue<api::ScanResponse>(call, "scan", request.ByteSizeLong(), scan, std::move(done));
}

void PolicyService::Check(const rpc::Call& call, api::CheckRequest request,
                          rpc::UnaryDone done) const {
  auto planned = CommandOf(request.mutable_plan(), gate_->options().max_request_bytes);
  if (!planned.ok()) return done(planned.status(), "");
  const auto command = std::make_shared<etcdserverpb::InternalRaftRequest>(*std::move(planned));
  const auto check = [this, &call, command](const store::View& view, const store::Caller& caller,
                                            api::CheckResponse* response) -> absl::Status {
    const etcdserverpb::TxnRequest& plan = command->txn();
    const store::Access access(*view.auth, caller);
    RETURN_IF_ERROR(store::CheckMayRead(plan, access));
    store::PolicyCheck leases(view.policy->policies.get(), view.policy->counters.edition());
    leases.Add(plan, {true});
    RETURN_IF_ERROR(leases.CheckPuts());
    response->set_may_write(store::CheckMayWrite(plan, access).ok());
    response->set_may_propose(
        CheckMayTake(store::ReviewPart::kPropose, plan, *view.policy->policies, access).ok());
    response->set_may_bypass(access.has_all_keys());
    AddSealings(plan, *view.policy->policies, response);
    response->set_approvals_needed(store::ApprovalsFor(plan, *view.policy->policies));
    const store::Strategy strategy = store::StrategyFor(plan, *view.policy->policies);
    ASSIGN_OR_RETURN(const int64_t undone, store::FindUndone(plan, view.keys(), *view.policy));
    if (!strategy.stages().empty() && undone == 0) *response->mutable_rollout() = strategy;
    ASSIGN_OR_RETURN(const auto found, checks_->FindViolations(gate_->DeadlineOf(call), view,
                                                               access, *command, kViolationsMax));
    response->mutable_violations()->Assign(found.begin(), found.end());
    return absl::OkStatus();
  };
  ReadInQueue<api::CheckResponse>(call, checks_->LaneOf(*command), command->ByteSizeLong(), check,
                                  std::move(done));
}

void PolicyService::Syntax(const rpc::Call& call, api::SyntaxRequest request,
                           const rpc::UnaryDone& done) const {
  const auto file = std::make_shared<api::SyntaxRequest>(std::move(request));
  dry_runs_->Run(call, "syntax", file->ByteSizeLong(),
                 [this, file, done](const absl::Status& ready) {
                   if (!ready.ok()) return done(ready, "");
                   api::SyntaxResponse response;
                   if (auto found = CheckSyntax(file->name(), file->value(), checks_->memory()))
                     response.mutable_violation()->Swap(&*found);
                   rpc::Reply(done, ready, response);
                 });
}

}  // namespace server::policy
