// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/store/policy_model.h"

#include <fnmatch.h>
#include <algorithm>
#include <memory>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "store/kv/txn.h"
#include "store/policy/policy_state.h"
#include "tests/unit/store/model_reads.h"

namespace store {
namespace {

using datum::policy::SteerRequest;

bool IsCoveredBy(const Policy& policy, const std::string& key) {
  return key.starts_with(policy.prefix()) &&
         (policy.match().empty() ||
          fnmatch(policy.match().c_str(), key.c_str() + policy.prefix().size(), 0) == 0);
}

bool IsAdministrator(const PolicyModel::Sender& sender) {
  return sender.username() == "root" || std::ranges::contains(sender.outside_roles(), "root");
}

bool IsSurelyOne(const PolicyModel::Sender& a, const PolicyModel::Sender& b) {
  if (a.outside_person().empty() || b.outside_person().empty()) return a.username() == b.username();
  return a.outside_person() == b.outside_person();
}

bool MayBeOne(const PolicyModel::Sender& a, const PolicyModel::Sender& b) {
  return IsSurelyOne(a, b) || a.username() == b.username();
}

std::vector<std::string> NamesOf(const std::vector<PolicyModel::Sender>& senders) {
  std::vector<std::string> names;
  names.reserve(senders.size());
  for (const PolicyModel::Sender& each : senders) names.push_back(each.username());
  return names;
}

}  // namespace

Proposal::State PolicyModel::Proposed::StateAt(uint64_t time_ms) const {
  const bool is_over = time_ms >= command.time_ms() +
                                      1000 * command.policy().propose().ttl_seconds() +
                                      (has_begun ? 60'000 : 0);
  return state == Proposal::OPEN && is_over ? Proposal::EXPIRED : state;
}

PolicyModel::Command PolicyModel::NextPolicy(RandomRequests* requests) {
  Command command;
  if (policies_.size() >= 4) {
    const auto& [prefix, match] =
        std::next(policies_.begin(), static_cast<int>(random_.Below(4)))->first;
    command.mutable_policy()->mutable_remove()->set_prefix(prefix);
    command.mutable_policy()->mutable_remove()->set_match(match);
    return command;
  }
  Policy& policy = *command.mutable_policy()->mutable_set();
  policy.set_prefix(requests->Key().substr(0, random_.Below(3)));
  if (policy.prefix().empty() || random_.Chance(0.3))
    policy.set_match(random_.Chance(0.5) ? "*1" : "?2");
  policy.set_syntax(random_.Chance(0.5));
  policy.set_approvals(static_cast<int>(random_.Below(3)));
  if (policy.approvals() > 0 && random_.Chance(0.3))
    *(random_.Chance(0.5) ? policy.add_approver_roles() : policy.add_proposer_roles()) = "unknown";
  if (random_.Chance(0.2)) policy.mutable_rollout()->add_stages("1");
  return command;
}

PolicyModel::Command PolicyModel::NextProposal(RandomRequests* requests) {
  Command command;
  etcdserverpb::TxnRequest& plan = *command.mutable_txn();
  for (const std::string& key : std::set<std::string>{requests->Key(), requests->Key()}) {
    const std::vector<mvccpb::KeyValue> present = model_.Range(key, "", 0);
    etcdserverpb::Compare& compare = *plan.add_compare();
    compare.set_key(key);
    compare.set_target(etcdserverpb::Compare::MOD);
    compare.set_mod_revision(present.empty() || random_.Chance(0.05) ? 0
                                                                     : present[0].mod_revision());
    if (!present.empty() && random_.Chance(0.3)) {
      plan.add_success()->mutable_request_delete_range()->set_key(key);
    } else {
      etcdserverpb::PutRequest& put = *plan.add_success()->mutable_request_put();
      put.set_key(key);
      put.set_value(std::string(random_.Below(200), 'p'));
    }
  }
  command.set_apply_message(std::string(random_.Between(1, 60), 'm'));
  command.mutable_policy()->mutable_propose()->set_digest(absl::StrCat(proposals_.size() + 1));
  command.mutable_policy()->mutable_propose()->set_ttl_seconds(random_.Chance(0.2) ? 2 : 200);
  if (random_.Chance(0.4)) {
    command.mutable_policy()->mutable_propose()->mutable_strategy()->add_stages("1");
    command.mutable_policy()->mutable_propose()->set_begins(random_.Chance(0.8));
  }
  if (random_.Chance(0.5)) command.mutable_wait()->set_rollback_on_refusal(true);
  return command;
}

PolicyModel::Command PolicyModel::NextMove(const Sender& sender, int64_t id) {
  Command command;
  command.set_unlimited(true);
  const Proposed& proposed = proposals_[id - 1];
  if (random_.Chance(proposed.is_promoted ? 0.2 : 0.8)) {
    SteerRequest& steer = *command.mutable_policy()->mutable_steer();
    steer.set_id(id);
    steer.set_action(random_.Chance(0.7)
                         ? SteerRequest::PROMOTE
                         : static_cast<SteerRequest::Action>(random_.Between(1, 4)));
    *command.mutable_header() = sender;
    return command;
  }
  command.set_by_server(true);
  datum::policy::RolloutStep& step = *command.mutable_policy()->mutable_step();
  step.set_id(id);
  step.set_edition(proposed.edition - (random_.Chance(0.1) ? 1 : 0));
  step.set_write(true);
  if (random_.Chance(0.1)) step.mutable_fail()->set_reason("it has died");
  AddChecks(&command);
  return command;
}

PolicyModel::Command PolicyModel::NextCommand(const Sender& sender, RandomRequests* requests) {
  Command command;
  if (!undos_.empty() && random_.Chance(0.7)) {
    command.set_by_server(true);
    command.set_unlimited(true);
    datum::policy::WaitStep& step = *command.mutable_policy()->mutable_judge();
    step.set_revision(undos_.begin()->first);
    step.mutable_verdict()->set_revision(step.revision());
    step.mutable_verdict()->mutable_refused()->set_count(random_.Chance(0.8) ? 1 : 0);
    return command;
  }
  if (!proposals_.empty() &&
      random_.Chance(
          proposals_.back().has_begun && proposals_.back().state == Proposal::OPEN ? 0.8 : 0.03))
    return NextMove(sender, std::ssize(proposals_));
  const uint64_t what = random_.Below(20);
  if (what < 3) return NextPolicy(requests);
  const int64_t id = std::ssize(proposals_) - static_cast<int64_t>(random_.Below(2));
  if (what == 3) {
    command.mutable_policy()->set_expire(true);
    return command;
  }
  if (what < 9) {
    command = NextProposal(requests);
  } else if (what < 18) {
    command.mutable_policy()->mutable_approve()->set_id(id);
    command.mutable_policy()->mutable_approve()->set_digest(
        absl::StrCat(random_.Chance(0.9) ? id : 0));
  } else {
    (what == 18 ? command.mutable_policy()->mutable_reject()
                : command.mutable_policy()->mutable_withdraw())
        ->set_id(id);
  }
  *command.mutable_header() = sender;
  // As for each Txn of GuardModel.
  command.set_unlimited(true);
  AddChecks(&command);
  return command;
}

void PolicyModel::AddChecks(Command* request) {
  if (edition_ == 0) return;
  request->set_checked_edition(random_.Chance(0.8) ? edition_ : std::max<int64_t>(edition_ - 2, 0));
  if (request->has_txn() && !request->has_policy() && random_.Chance(0.5)) {
    request->set_apply_message("at once");
    request->set_bypass_reason("an outage");
  }
}

int PolicyModel::ApprovalsOf(const std::string& key) const {
  int most = 0;
  for (const auto& [name, policy] : policies_) {
    if (IsCoveredBy(policy, key)) most = std::max(most, policy.approvals());
  }
  return most;
}

bool PolicyModel::NeedsStage(const std::string& key) const {
  return std::ranges::any_of(policies_, [&](const auto& each) {
    return each.second.has_rollout() && IsCoveredBy(each.second, key);
  });
}

bool PolicyModel::NeedsStage(const etcdserverpb::TxnRequest& plan) const {
  return std::ranges::any_of(plan.compare(),
                             [&](const auto& each) { return NeedsStage(each.key()); });
}

bool PolicyModel::MayTake(const Sender& sender, const etcdserverpb::TxnRequest& plan,
                          bool approves) const {
  return allows_(sender, plan) && !LacksRole(sender, plan, approves);
}

bool PolicyModel::HasApprovals(const Proposed& proposed,
                               const std::vector<Sender>& approvers) const {
  const etcdserverpb::TxnRequest& plan = proposed.command.txn();
  const auto count = std::ranges::count_if(
      approvers, [&](const Sender& each) { return MayTake(each, plan, true); });
  return (count > 0 || proposed.command.policy().propose().begins()) &&
         std::ranges::all_of(plan.compare(),
                             [&](const auto& each) { return ApprovalsOf(each.key()) <= count; });
}

bool PolicyModel::LacksRole(const Sender& sender, const etcdserverpb::TxnRequest& plan,
                            bool approves) const {
  if (std::ranges::contains(sender.outside_roles(), "unknown")) return false;
  for (const auto& [name, policy] : policies_) {
    if ((approves ? policy.approver_roles() : policy.proposer_roles()).empty()) continue;
    for (const etcdserverpb::Compare& each : plan.compare()) {
      if (IsCoveredBy(policy, each.key())) return true;
    }
  }
  return false;
}

PolicyModel::Refusal PolicyModel::CheckPuts(const Command& write, int64_t checked_edition) const {
  for (const etcdserverpb::RequestOp& operation : model_.WritesOf(write)) {
    const etcdserverpb::PutRequest& put = operation.request_put();
    for (auto each = policies_.rbegin(); each != policies_.rend(); ++each) {
      const Policy& policy = each->second;
      if (!operation.has_request_put() || !IsCoveredBy(policy, put.key())) continue;
      if (Guards(policy) && put.lease() != 0) return Error::kLeaseUnderReview;
      if (policy.syntax() && !put.ignore_value() && checked_edition < policy.edition())
        return Error::kValuesNotChecked;
    }
  }
  return std::nullopt;
}

PolicyModel::Refusal PolicyModel::CheckWrite(const Command& command) {
  if (const Refusal refusal = CheckPuts(command, command.checked_edition())) return refusal;
  std::vector<std::string> keys;
  for (const etcdserverpb::RequestOp& operation : model_.WritesOf(command)) {
    if (operation.has_request_put()) keys.push_back(operation.request_put().key());
    const etcdserverpb::DeleteRangeRequest& range = operation.request_delete_range();
    for (const auto& datum : model_.Range(range.key(), range.range_end(), 0))
      keys.push_back(datum.key());
  }
  const bool needs_review =
      std::ranges::any_of(keys, [&](const auto& key) { return ApprovalsOf(key) > 0; });
  if (!needs_review && std::ranges::none_of(keys, [&](const auto& key) { return NeedsStage(key); }))
    return std::nullopt;
  if (command.bypass_reason().empty())
    return needs_review ? Error::kReviewNeeded : Error::kStagesNeeded;
  if (!command.by_server() && !IsAdministrator(command.header())) return Error::kPermissionDenied;
  model_.reviews[model_.revision() + 1].set_bypass_reason(command.bypass_reason());
  return std::nullopt;
}

bool PolicyModel::IsCurrent(const etcdserverpb::TxnRequest& plan) const {
  return std::ranges::all_of(plan.compare(), [&](const auto& each) { return model_.Holds(each); });
}

PolicyModel::Refusal PolicyModel::Set(Policy policy) {
  for (const mvccpb::KeyValue& datum : model_.Range("a", "~", 0)) {
    if (Guards(policy) && datum.lease() != 0 && IsCoveredBy(policy, datum.key()))
      return Error::kLeaseUnderReview;
  }
  policy.set_edition(++edition_);
  policies_[{policy.prefix(), policy.match()}] = policy;
  return std::nullopt;
}

PolicyModel::Refusal PolicyModel::Propose(const Command& command) {
  if (LacksRole(command.header(), command.txn(), false)) return Error::kRoleNeeded;
  const bool begins = command.policy().propose().begins();
  if (begins && !HasApprovals({command}, {})) return Error::kReviewNeeded;
  if (!IsCurrent(command.txn())) return Error::kPlanOutdated;
  const Refusal refusal = CheckPuts(command, command.checked_edition());
  if (!refusal)
    proposals_.push_back(
        {.command = command,
         .has_stage = command.policy().propose().has_strategy() || NeedsStage(command.txn()),
         .has_begun = begins});
  return refusal;
}

PolicyModel::Refusal PolicyModel::Approve(const Command& command, bool has_space,
                                          Proposed* proposed) {
  const datum::policy::ApproveRequest& request = command.policy().approve();
  const etcdserverpb::TxnRequest& plan = proposed->command.txn();
  if (request.digest() != proposed->command.policy().propose().digest()) return Error::kOtherDigest;
  std::vector<Sender> approvers = proposed->approvers;
  const auto is_caller = [&](const Sender& each) { return MayBeOne(each, command.header()); };
  const bool repeats = std::ranges::any_of(approvers, is_caller);
  const Proposal::State state = proposed->StateAt(proposed->has_begun ? 0 : command.time_ms());
  if (state == Proposal::OUTDATED || (state == Proposal::WRITTEN && repeats)) return std::nullopt;
  if (state != Proposal::OPEN) return Error::kProposalClosed;
  if (proposed->has_begun) return std::nullopt;
  if (!MayTake(proposed->command.header(), plan, false)) return Error::kAuthorLacksRights;
  if (!IsCurrent(plan)) {
    proposed->state = Proposal::OUTDATED;
    return std::nullopt;
  }
  if (const Refusal refusal = CheckPuts(proposed->command, command.checked_edition()))
    return refusal;
  std::erase_if(approvers, [&](const Sender& each) { return !MayTake(each, plan, true); });
  if (std::ranges::none_of(approvers, is_caller)) approvers.push_back(command.header());
  const bool is_approved = HasApprovals(*proposed, approvers);
  proposed->has_stage |= NeedsStage(plan);
  proposed->has_begun = is_approved && proposed->has_stage;
  const bool writes = is_approved && !proposed->has_stage;
  if (writes && !has_space && HasPut(plan)) return Error::kNoSpace;
  proposed->approvers = approvers;
  if (writes) Write(request.id(), proposed);
  return std::nullopt;
}

void PolicyModel::Write(int64_t id, Proposed* proposed) {
  const int64_t before = model_.revision();
  std::string never_refused;
  model_.Apply(proposed->command, &never_refused);
  proposed->state = Proposal::WRITTEN;
  if (model_.revision() == before) return;
  datum::config::Review& review = model_.reviews[model_.revision()];
  review.set_proposal(id);
  for (const Sender& each : proposed->approvers) review.add_approvers(each.username());
  if (proposed->has_stage) {
    review.add_stages("1");
    review.set_bake_ms(60'000);
    review.set_promoted_stages(1);
  }
  if (!proposed->command.has_wait()) return;
  Command& undo = undos_[model_.revision()];
  *undo.mutable_header() = proposed->command.header();
  undo.set_apply_message(absl::StrCat("Undo revision ", model_.revision(), ", which was refused"));
  for (etcdserverpb::Compare compare : proposed->command.txn().compare()) {
    compare.set_mod_revision(model_.Range(compare.key(), "", 0).empty() ? 0 : model_.revision());
    *undo.mutable_txn()->add_compare() = compare;
    etcdserverpb::RequestOp& edit = *undo.mutable_txn()->add_success();
    edit.mutable_request_delete_range()->set_key(compare.key());
    for (const mvccpb::KeyValue& old : model_.Range(compare.key(), "", before)) {
      edit.mutable_request_put()->set_key(old.key());
      edit.mutable_request_put()->set_value(old.value());
      edit.mutable_request_put()->set_lease(old.lease());
    }
  }
}

void PolicyModel::Judge(const datum::policy::WaitStep& step) {
  Command undo = undos_.extract(step.revision()).mapped();
  // A key returns to its lease, whatever other keys that lease has.
  etcdserverpb::TxnRequest keys;
  *keys.mutable_compare() = undo.txn().compare();
  if (step.verdict().refused().count() == 0 || !IsCurrent(keys) || !allows_(undo.header(), keys))
    return;
  for (const auto& edit : std::exchange(*undo.mutable_txn()->mutable_success(), {})) {
    const int64_t lease = edit.request_put().lease();
    if (lease == 0 || model_.leases().contains(lease)) *undo.mutable_txn()->add_success() = edit;
  }
  Command bypass = undo;
  bypass.set_by_server(true);
  bypass.set_checked_edition(edition_);
  bypass.set_bypass_reason("an automatic undo");
  std::string never_refused;
  if (!CheckWrite(bypass)) model_.Apply(undo, &never_refused);
}

PolicyModel::Refusal PolicyModel::Steer(const Command& command, Proposed* proposed) {
  const SteerRequest::Action action = command.policy().steer().action();
  const bool promotes = action == SteerRequest::PROMOTE;
  if (!proposed->has_begun) return Error::kNoRollout;
  if (promotes && !proposed->is_promoted && NeedsStage(proposed->command.txn()) &&
      !IsAdministrator(command.header()))
    return Error::kRoleNeeded;
  if (action == SteerRequest::ABORT &&
      (proposed->state == Proposal::OPEN || proposed->state == Proposal::ABORTED)) {
    proposed->state = Proposal::ABORTED;
    return std::nullopt;
  }
  if (proposed->state != Proposal::OPEN && !(promotes && proposed->state == Proposal::WRITTEN))
    return Error::kProposalClosed;
  ++proposed->edition;
  if (!promotes || !proposed->is_promoted) proposed->is_paused = action == SteerRequest::PAUSE;
  proposed->is_promoted |= promotes;
  return std::nullopt;
}

PolicyModel::Refusal PolicyModel::Step(const Command& command, bool has_space, Proposed* proposed) {
  const datum::policy::RolloutStep& step = command.policy().step();
  const etcdserverpb::TxnRequest& plan = proposed->command.txn();
  if (!proposed->has_begun || proposed->state != Proposal::OPEN) return Error::kNoRollout;
  if (!IsCurrent(plan) || !MayTake(proposed->command.header(), plan, false) ||
      !HasApprovals(*proposed, proposed->approvers))
    proposed->state = Proposal::OUTDATED;
  if (step.has_fail()) proposed->state = Proposal::FAILED;
  if (proposed->state != Proposal::OPEN || step.edition() != proposed->edition) return std::nullopt;
  if (proposed->is_promoted && !proposed->is_paused) {
    if (const Refusal refusal = CheckPuts(proposed->command, command.checked_edition()))
      return refusal;
    if (!has_space && HasPut(plan)) return Error::kNoSpace;
    Write(step.id(), proposed);
  }
  ++proposed->edition;
  return std::nullopt;
}

PolicyModel::Refusal PolicyModel::Close(const Command& command, Proposed* proposed) {
  const std::string& user = command.header().username();
  const bool rejects = command.policy().has_reject();
  if (!rejects && !IsSurelyOne(command.header(), proposed->command.header()) &&
      !IsAdministrator(command.header()))
    return Error::kPermissionDenied;
  const Proposal::State wanted = rejects ? Proposal::REJECTED : Proposal::WITHDRAWN;
  const bool repeats = proposed->state == wanted && proposed->closed_by == user;
  if (!repeats && proposed->StateAt(proposed->has_begun ? 0 : command.time_ms()) != Proposal::OPEN)
    return Error::kProposalClosed;
  proposed->state = wanted;
  proposed->closed_by = user;
  return std::nullopt;
}

PolicyModel::Refusal PolicyModel::Apply(const Command& command, bool has_space) {
  const datum::policy::Command& wanted = command.policy();
  if (wanted.has_set()) return has_space ? Set(wanted.set()) : Error::kNoSpace;
  if (wanted.has_propose()) return Propose(command);
  if (wanted.has_remove()) {
    policies_.erase({wanted.remove().prefix(), wanted.remove().match()});
    return std::nullopt;
  }
  if (wanted.has_expire()) {
    for (Proposed& each : proposals_) {
      each.is_forgotten |= !has_space && each.state != Proposal::OPEN;
      each.state = each.StateAt(command.time_ms());
    }
    return std::nullopt;
  }
  if (wanted.has_judge()) {
    Judge(wanted.judge());
    return std::nullopt;
  }
  const int64_t id = wanted.steer().id() + wanted.step().id() + wanted.approve().id() +
                     wanted.reject().id() + wanted.withdraw().id();
  if (id < 1 || proposals_[id - 1].is_forgotten ||
      (!command.by_server() && !allows_(command.header(), proposals_[id - 1].command.txn())))
    return Error::kProposalNotFound;
  Proposed* const proposed = &proposals_[id - 1];
  if (wanted.has_steer()) return Steer(command, proposed);
  if (wanted.has_step()) return Step(command, has_space, proposed);
  if (!wanted.has_withdraw() && MayBeOne(command.header(), proposed->command.header()))
    return Error::kOwnProposal;
  if (!wanted.has_withdraw() && LacksRole(command.header(), proposed->command.txn(), true))
    return Error::kRoleNeeded;
  return wanted.has_approve() ? Approve(command, has_space, proposed) : Close(command, proposed);
}

absl::Status PolicyModel::CheckState(const KvMachine& machine) const {
  std::string wanted;
  for (const auto& [name, policy] : policies_) wanted += policy.DebugString();
  for (const Proposed& each : proposals_) {
    if (each.is_forgotten) continue;
    absl::StrAppend(&wanted, each.state, each.author(), absl::StrJoin(NamesOf(each.approvers), ","),
                    "\n");
  }
  return machine.WithView([&](const std::shared_ptr<const View>& view) {
    std::string found;
    for (const Policy& policy : view->policy->policies->all()) found += policy.DebugString();
    for (const auto& [id, record] : view->policy->proposals) {
      const Proposal& each = record->proposal();
      absl::StrAppend(&found, each.state(), each.author(), absl::StrJoin(each.approvers(), ","),
                      "\n");
    }
    return SameAnswer("the policies and proposals", found, wanted);
  });
}

}  // namespace store
