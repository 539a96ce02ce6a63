// SPDX-License-Identifier: Apache-2.0

#include <cstdint>
#include <iostream>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/applications/stages.h"
#include "client/ctl/applications/waiting.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/unified_diff.h"
#include "client/ctl/connection/busy.h"
#include "client/ctl/json.h"
#include "client/ctl/table.h"
#include "client/ctl/text.h"

namespace client {
namespace {

enum class ProposalJob { kList, kShow, kApprove, kReject, kWithdraw };

struct ProposalArguments {
  int64_t id = 0;
  std::string digest;
  std::string reason;
  bool all = false;
  bool for_me = false;
};

using datum::policy::Proposal;
using datum::policy::ProposalResponse;
using datum::policy::ShowResponse;

std::string UtcSecond(int64_t time_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(time_ms), absl::UTCTimeZone());
}

std::string StateOfProposal(const Proposal& proposal) {
  return absl::AsciiStrToLower(Proposal::State_Name(proposal.state()));
}

std::string ApprovalsOf(const Proposal& proposal) {
  return absl::StrCat(proposal.approvers_size(), " of ", proposal.approvals_needed());
}

std::string Headline(const Proposal& proposal) {
  std::string line = absl::StrCat("Proposal ", proposal.id(), " is ", StateOfProposal(proposal));
  if (proposal.state() == Proposal::OPEN)
    absl::StrAppend(&line, ", with ", ApprovalsOf(proposal), " approvals");
  if (proposal.state() == Proposal::OPEN && proposal.rollout().has_begun())
    absl::StrAppend(&line, ". Its rollout has begun");
  if (proposal.state() == Proposal::WRITTEN)
    absl::StrAppend(&line, " as revision ", proposal.revision());
  return line;
}

absl::Status ListProposals(const Command& command, const ProposalArguments& wanted) {
  datum::policy::ProposalListRequest request;
  request.set_with_closed(wanted.all);
  ASSIGN_OR_RETURN(auto list, command.client->ProposalList(request));
  auto& proposals = *list.mutable_proposals();
  const auto is_left_out = [&](const Proposal& each) {
    return wanted.for_me && !each.waits_for_me();
  };
  proposals.erase(std::remove_if(proposals.begin(), proposals.end(), is_left_out), proposals.end());
  Rows rows;
  for (const Proposal& each : proposals) {
    rows.push_back({absl::StrCat(each.id()), StateOfProposal(each), each.author(),
                    UtcSecond(each.proposed_at_ms()), ApprovalsOf(each),
                    absl::StrCat(each.change_count()), each.common_prefix(), each.message()});
  }
  PrintList(command.arguments.format, list,
            {"ID", "STATE", "AUTHOR", "TIME", "APPROVALS", "KEYS", "PREFIX", "MESSAGE"}, rows);
  return absl::OkStatus();
}

std::string DiffOfChange(const datum::policy::ProposedChange& change, bool is_open, bool masks) {
  const datum::config::Edit& edit = change.edit();
  std::optional<std::string_view> before;
  std::optional<std::string_view> after;
  if (edit.mod_revision() != 0) before = change.present_value();
  if (edit.action() == datum::config::Edit::PUT) after = edit.value();
  std::string text = (!after    ? "delete "
                      : !before ? "create "
                                : "update ") +
                     base::Printable(edit.key());
  if (is_open && before && change.lacks_present_value()) text += " (its present value is left out)";
  text += "\n";
  if (!is_open || before == after) return text;
  const std::string diff = UnifiedDiff(edit.key().substr(edit.key().starts_with('/') ? 1 : 0),
                                       before, after, masks ? DiffShows::kNames : DiffShows::kAll);
  // An approver must see what is written. Control characters could hide a line, also in a pager.
  if (after && !masks && diff.starts_with("Binary")) return text + "+" + GoQuoted(*after) + "\n";
  return text + ForTerminal(diff);
}

void PrintProposal(const ShowResponse& shown, bool masks, std::ostream* out) {
  const Proposal& proposal = shown.proposal();
  const bool is_open = proposal.state() == Proposal::OPEN;
  const auto print = [out](const char* name, const std::string& text) {
    if (!text.empty()) *out << name << ": " << base::Printable(text) << "\n";
  };
  *out << Headline(proposal) << "\n";
  print("Author", proposal.author());
  print("Message", proposal.message());
  print("Proposed", UtcSecond(proposal.proposed_at_ms()));
  print("Approved by", absl::StrJoin(proposal.approvers(), ", "));
  print("Stages", StagesOf(proposal.rollout().strategy()));
  print("After a refusal", proposal.wait().rollback_on_refusal() ? "it is rolled back" : "");
  print(is_open ? "Expires" : "Closed",
        UtcSecond(is_open ? proposal.expires_at_ms() : proposal.closed_at_ms()));
  print("Closed by", proposal.closed_by());
  print("Reason", proposal.reason());
  print("Digest", proposal.digest());
  print("It cannot be written any more", shown.conflict());
  *out << "\n";
  for (const auto& change : shown.changes()) *out << DiffOfChange(change, is_open, masks);
  out->flush();
}

absl::StatusOr<ShowResponse> ReadProposal(const Command& command, const ProposalArguments& wanted) {
  datum::policy::ShowRequest request;
  request.set_id(wanted.id);
  return command.client->ProposalShow(request);
}

absl::StatusOr<ProposalResponse> ApproveProposal(const Command& command,
                                                 const ProposalArguments& wanted) {
  datum::policy::ApproveRequest request;
  request.set_id(wanted.id);
  request.set_digest(wanted.digest);
  if (command.arguments.keys.waits()) {
    RETURN_IF_ERROR(CheckServerHasRollouts(*command.client));
    *request.mutable_wait() = WaitOf(command.arguments.keys);
  }
  if (request.digest().empty()) {
    ASSIGN_OR_RETURN(const ShowResponse shown, ReadProposal(command, wanted));
    request.set_digest(shown.proposal().digest());
    if (shown.proposal().may_reject() && WillAsk(command.arguments, {}, Asks::kAlways)) {
      PrintProposal(shown, /*masks=*/false, &std::cerr);
      RETURN_IF_ERROR(Confirm(command.arguments, {}, Asks::kAlways, "Approve this?"));
    }
  }
  return command.client->ProposalApprove(request);
}

absl::StatusOr<ProposalResponse> ChangeProposal(const Command& command,
                                                const ProposalArguments& wanted, ProposalJob verb) {
  if (verb == ProposalJob::kApprove) return ApproveProposal(command, wanted);
  datum::policy::CloseRequest request;
  request.set_id(wanted.id);
  request.set_reason(wanted.reason);
  return verb == ProposalJob::kReject ? command.client->ProposalReject(request)
                                      : command.client->ProposalWithdraw(request);
}

absl::Status RunProposalVerb(const Command& command, const ProposalArguments& wanted,
                             ProposalJob verb) {
  if (verb == ProposalJob::kList) return ListProposals(command, wanted);
  const bool is_json = command.arguments.format == OutputFormat::kJson;
  if (verb == ProposalJob::kShow) {
    ASSIGN_OR_RETURN(ShowResponse shown, ReadProposal(command, wanted));
    const bool masks = command.arguments.keys.masks;
    if (!is_json) PrintProposal(shown, masks, &std::cout);
    for (auto& change : *shown.mutable_changes()) {
      if (!masks) break;
      change.clear_present_value();
      change.mutable_edit()->clear_value();
    }
    if (is_json) std::cout << GoJson(shown) << "\n";
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const ProposalResponse response, ChangeProposal(command, wanted, verb));
  std::cout << (is_json ? GoJson(response) : Headline(response.proposal())) << "\n" << std::flush;
  return AwaitProposal(command, response.proposal());
}

Exit RunProposal(Command* command, const ProposalArguments& wanted, ProposalJob verb) {
  const absl::Status done = RunProposalVerb(*command, wanted, verb);
  if (IsInDoubt(done)) {
    return absl::UnavailableError(
        absl::StrCat(done.message(), ". It is safe to run the command again"));
  }
  if (absl::IsPermissionDenied(done) && verb == ProposalJob::kWithdraw) {
    std::cerr << "Only the author or an administrator can withdraw a proposal. Others reject it\n";
  }
  return done.ok() ? kDone : Fail(done, kFailed);
}

}  // namespace

void AddProposal(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<ProposalArguments>();
  CLI::App* const group = AddGroup(parent, "proposal", "Reviews proposed changes. Only for Datum");
  CLI::App* const list =
      AddVerb(group, "list", "Lists the open proposals",
              {With(RunProposal, wanted, ProposalJob::kList), kNoFields}, arguments);
  list->add_flag("--all", wanted->all, "also those that were closed in the last 7 days");
  list->add_flag("--for-me", wanted->for_me, "only those that wait for my approval")
      ->excludes("--all");
  CLI::App* const show =
      AddVerb(group, "show", "Prints a proposal with its diff",
              {With(RunProposal, wanted, ProposalJob::kShow), kSimpleOrJson}, arguments);
  AddMask(show, &arguments->keys);
  CLI::App* const approve = AddVerb(
      group, "approve", "Approves a proposal. The last approval writes it",
      {With(RunProposal, wanted, ProposalJob::kApprove), kSimpleOrJson | kCautious}, arguments);
  approve
      ->add_option("--digest", wanted->digest,
                   "approve only the content that `show` has printed with this digest")
      ->check(CheckNotBlank)
      ->check(CheckShortText);
  AddWaitFlags(approve, &arguments->keys);
  CLI::App* const reject =
      AddVerb(group, "reject", "Closes the proposal of another user",
              {With(RunProposal, wanted, ProposalJob::kReject), kSimpleOrJson}, arguments);
  CLI::App* const withdraw =
      AddVerb(group, "withdraw", "Closes a proposal of your own",
              {With(RunProposal, wanted, ProposalJob::kWithdraw), kSimpleOrJson}, arguments);
  for (CLI::App* const verb : {show, approve, reject, withdraw}) {
    verb->add_option("id", wanted->id, "the number of the proposal")->required();
  }
  for (CLI::App* const verb : {reject, withdraw}) {
    verb->add_option("-m,--message", wanted->reason, "the reason")->check(CheckShortText);
  }
  AddExamples(group, {"proposal list --for-me", "proposal show 7", "proposal approve 7"});
}

}  // namespace client
