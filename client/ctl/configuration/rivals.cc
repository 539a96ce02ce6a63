// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/configuration/rivals.h"

#include <algorithm>
#include <iostream>
#include <map>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "client/ctl/connection/busy.h"
#include "client/ctl/text.h"
#include "store/policy/stages.h"

namespace client {
namespace {

using datum::config::Edit;
using datum::policy::Proposal;

constexpr absl::Duration kRivalsPause = absl::Seconds(1);

std::string NameOfRival(const Proposal& proposal) {
  return absl::StrCat(proposal.rollout().has_begun() ? "rollout " : "proposal ", proposal.id());
}

absl::Status Overtaken(const Proposal& written) {
  return absl::AbortedError(NameOfRival(written) +
                            " has just been written, and this command has not. Run it again");
}

// True if the flags ask for the review, the stages and the wait that the proposal has.
bool HasSameFlags(const PrefixArguments& wanted, const store::Strategy& required,
                  const Proposal& proposal) {
  const store::Strategy& own = wanted.strategy;
  const store::Strategy& its = proposal.rollout().strategy();
  const int64_t least_ms =
      required.stages().empty() ? store::OrOneMinute(own.bake_ms()) : required.bake_ms();
  const bool bakes_alike = its.bake_ms() == std::max(own.bake_ms(), least_ms) &&
                           its.timeout_ms() == std::max(own.timeout_ms(), required.timeout_ms());
  // An approver may have added a wait.
  return wanted.makes_proposal() && wanted.propose == (proposal.approvals_needed() > 0) &&
         std::ranges::equal(wanted.rolls_out() ? own.stages() : required.stages(), its.stages()) &&
         (bakes_alike || its.stages().empty() || proposal.undoes() != 0) &&
         (proposal.has_wait() || !wanted.waits()) &&
         (proposal.wait().rollback_on_refusal() || !wanted.rollback_on_refusal);
}

}  // namespace

Rival RivalOf(const Plan& plan, const datum::policy::ShowResponse& other) {
  const Proposal& proposal = other.proposal();
  std::map<std::string_view, const Edit*> edits;
  for (const Edit& edit : plan.edits()) edits[edit.key()] = &edit;
  const bool is_open = proposal.state() == Proposal::OPEN;
  // `put` and `del` have no prefix. They leave a user's alternatives in review alone.
  bool may_replace =
      proposal.is_mine() && (!plan.prefix().empty() || proposal.rollout().has_begun());
  size_t equal = 0;
  Rival rival;
  for (const auto& change : other.changes()) {
    const Edit& its = change.edit();
    const Edit* const own = edits.contains(its.key()) ? edits[its.key()] : nullptr;
    const bool is_within =
        !plan.prefix().empty() && its.key().starts_with(plan.prefix()) && !plan.Excludes(its.key());
    may_replace &= own != nullptr || is_within;
    if (own != nullptr || (is_within && plan.owns_prefix())) rival.key = its.key();
    if (own == nullptr || own->action() != its.action() ||
        own->mod_revision() != its.mod_revision())
      continue;
    const bool has_failed =
        change.has_failed_checksum() && change.failed_checksum() == base::Crc32c(own->value());
    const bool is_equal = is_open && own->value() == its.value();
    if (has_failed || (is_equal && proposal.rollout().has_begun())) rival.untried_key = its.key();
    equal += is_equal ? 1 : 0;
  }
  if (rival.key.empty()) return rival;
  if (proposal.revision() > plan.present().revision) rival.relation = Rival::kOvertaking;
  if (!is_open) return rival;
  const bool is_same = proposal.is_mine() && equal == plan.Keys(Plan::kChanged).size() &&
                       std::cmp_equal(equal, other.changes_size());
  rival.relation = is_same ? Rival::kSame : may_replace ? Rival::kOlder : Rival::kBeside;
  return rival;
}

absl::StatusOr<Rivals> FindRivals(const Command& command, const Plan& plan) {
  const Client& client = *command.client;
  const PrefixArguments& wanted = command.arguments.keys;
  datum::policy::ProposalListRequest with_closed;
  with_closed.set_with_closed(true);
  const auto list = WhileBusy(kRivalsPause, [&] { return client.ProposalList(with_closed); });
  // Servers before 0.3 have no proposals.
  if (absl::IsUnimplemented(list.status())) return Rivals();
  RETURN_IF_ERROR(list.status());
  Rivals rivals;
  for (const Proposal& each : list->proposals()) {
    const std::string& common = each.common_prefix();
    const bool matters = each.state() == Proposal::OPEN ||
                         each.revision() > plan.present().revision ||
                         (each.state() == Proposal::FAILED && !wanted.rolls_out());
    const auto is_near = [&](const Edit& edit) { return edit.key().starts_with(common); };
    const bool owns = plan.owns_prefix() &&
                      (common.starts_with(plan.prefix()) || plan.prefix().starts_with(common));
    if (!matters || (!owns && std::ranges::none_of(plan.edits(), is_near))) continue;
    datum::policy::ShowRequest request;
    request.set_id(each.id());
    const auto shown = WhileBusy(kRivalsPause, [&] { return client.ProposalShow(request); });
    if (absl::IsNotFound(shown.status())) continue;
    RETURN_IF_ERROR(shown.status());
    const Proposal& proposal = shown->proposal();
    const auto [relation, key, untried_key] = RivalOf(plan, *shown);
    if (relation == Rival::kOvertaking) return Overtaken(proposal);
    datum::policy::CheckResponse needs;
    if (wanted.makes_proposal() && (relation == Rival::kSame || !untried_key.empty())) {
      datum::policy::CheckRequest check;
      *check.mutable_plan() = plan.request();
      ASSIGN_OR_RETURN(needs, WhileBusy(kRivalsPause, [&] { return client.PolicyCheck(check); }));
    }
    const std::string name = NameOfRival(proposal);
    if (relation == Rival::kSame && rivals.same.id() == 0 &&
        HasSameFlags(wanted, needs.rollout(), proposal)) {
      rivals.same = proposal;
    } else if (relation == Rival::kSame || relation == Rival::kOlder) {
      rivals.older.push_back(proposal);
    } else if (relation == Rival::kBeside) {
      rivals.surprises.push_back(
          absl::StrCat(name, proposal.author().empty() ? "" : " of " + GoQuoted(proposal.author()),
                       " changes ", GoQuoted(key), " too. ",
                       proposal.rollout().has_begun() ? "To end it: datumctl rollout abort "
                                                      : "To see it: datumctl proposal show ",
                       proposal.id()));
    }
    if (!untried_key.empty() && !wanted.rolls_out() && !needs.has_rollout())
      rivals.surprises.push_back(absl::StrCat(
          "this gives ", GoQuoted(untried_key), " the value that ",
          proposal.state() == Proposal::OPEN ? "is still on trial in " : "has failed in ", name));
  }
  return rivals;
}

absl::Status Replace(const Command& command, const Proposal& older) {
  const Client& client = *command.client;
  if (command.arguments.keys.dry_run) {
    std::cerr << "This would replace " << NameOfRival(older) << "\n";
    return absl::OkStatus();
  }
  datum::policy::CloseRequest request;
  request.set_id(older.id());
  request.set_reason("a newer change has replaced it");
  absl::Status closed =
      WhileBusy(kRivalsPause, [&] { return client.ProposalWithdraw(request); }).status();
  if (closed.ok()) {
    std::cerr << "Withdrew " << NameOfRival(older) << ", which this replaces\n";
    return closed;
  }
  datum::policy::ShowRequest show;
  show.set_id(older.id());
  ASSIGN_OR_RETURN(const auto now, client.ProposalShow(show));
  if (now.proposal().state() == Proposal::OPEN) return closed;
  return now.proposal().revision() == 0 ? absl::OkStatus() : Overtaken(older);
}

}  // namespace client
