// SPDX-License-Identifier: Apache-2.0
//
// The command `rollout`.

#include <iostream>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/applications/later_changes.h"
#include "client/ctl/applications/stages.h"
#include "client/ctl/applications/waiting.h"
#include "client/ctl/commands.h"
#include "client/ctl/connection/busy.h"
#include "client/ctl/json.h"
#include "store/policy/stages.h"

namespace client {
namespace {

using datum::policy::Canary;
using datum::policy::ProgressResponse;
using datum::policy::Proposal;
using datum::policy::SteerRequest;

struct RolloutArguments {
  int64_t id = 0;
  std::string reason;
  bool all = false;
  bool follows = false;
};

void PrintRollout(const Command& command, const ProgressResponse& shown) {
  if (command.arguments.format == OutputFormat::kJson) {
    std::cout << GoJson(shown) << "\n";
    return;
  }
  const auto print = [](const char* name, const std::string& text) {
    if (!text.empty()) std::cout << name << base::Printable(text) << "\n";
  };
  const Proposal& proposal = shown.proposal();
  std::cout << "Rollout " << proposal.id() << " " << EndOfRollout(shown) << "\n";
  print("It ", ActivityOf(shown));
  if (shown.progress().baked_ms() >= 1000)
    print("Baked: ", TimeOfMs(shown.progress().baked_ms() / 1000 * 1000));
  print("Stages: ", StagesOf(proposal.rollout().strategy()));
  print("Keys: ", absl::StrCat(proposal.change_count(), " in ", proposal.common_prefix()));
  print("Author: ", proposal.author());
  print("Message: ", proposal.message());
  for (const Canary& canary : shown.progress().canaries()) {
    print("Canary: ", absl::StrCat(canary.name(), canary.client().empty() ? "" : " at ",
                                   canary.client(), ", since stage ", canary.stage() + 1, ", ",
                                   absl::StrReplaceAll(
                                       absl::AsciiStrToLower(Canary::State_Name(canary.state())),
                                       {{"_", " a "}})));
  }
}

Exit ListRollouts(Command* command, const RolloutArguments& wanted) {
  datum::policy::ProposalListRequest request;
  request.set_with_closed(wanted.all);
  ASSIGN_OR_RETURN(auto list, command->client->ProposalList(request));
  Rows rows;
  std::vector<std::string> titles = {"ID", "STATE", "STAGE", "AUTHOR", "PREFIX", "MESSAGE"};
  for (const Proposal& each : std::exchange(*list.mutable_proposals(), {})) {
    if (!each.has_rollout()) continue;
    *list.add_proposals() = each;
    rows.push_back({absl::StrCat(each.id()), StateOfRollout(each),
                    each.rollout().has_begun() ? StageOfRollout(each.rollout()) : "-",
                    each.author().empty() ? "-" : each.author(), each.common_prefix(),
                    each.message()});
    if (each.state() != Proposal::OPEN || !each.rollout().has_begun()) continue;
    const auto shown = ReadProgress(*command->client, each.id()).value_or(ProgressResponse());
    if (shown.progress().waiting().empty() || each.rollout().is_paused()) continue;
    // Scripts know the other columns, so only a rollout that waits has this one.
    list.mutable_proposals()->rbegin()->set_reason(shown.progress().waiting());
    rows.back().push_back(ActivityOf(shown));
    titles.resize(rows.back().size(), "WHY");
  }
  for (auto& row : rows) {
    if (command->arguments.format == OutputFormat::kTable) row.resize(titles.size());
  }
  PrintList(command->arguments.format, list, titles, rows);
  return kDone;
}

// Shorter than the pauses of commands that follow a rollout, so steering wins under a rate limit.
constexpr absl::Duration kSteeringPause = absl::Milliseconds(25);

absl::Status AwaitWrittenRollout(Command* command, const Proposal& written) {
  command->arguments.keys.wait_timeout =
      absl::Milliseconds(store::OrOneMinute(written.wait().timeout_ms()));
  absl::Status judged = AwaitVerdict(*command, written.revision());
  if (!absl::IsNotFound(judged)) return judged;
  // The cluster has forgotten the wait. Unless it was restored, the rollout still has the result.
  ASSIGN_OR_RETURN(const ProgressResponse shown, WhileBusy(kSteeringPause, [&] {
                     return ReadProgress(*command->client, written.id());
                   }));
  const Proposal& now = shown.proposal();
  if (now.digest() != written.digest() || now.revision() != written.revision()) return Restored();
  return now.reason().empty() ? absl::OkStatus() : absl::AbortedError(now.reason());
}

// Without an action, it only shows the rollout.
Exit RunRollout(Command* command, const RolloutArguments& wanted, SteerRequest::Action action) {
  const Client& client = *command->client;
  ProgressResponse shown;
  // An abort skips these requests, so that nothing can delay it.
  if (action != SteerRequest::ABORT) {
    RETURN_IF_ERROR(CheckServerHasRollouts(client));
    ASSIGN_OR_RETURN(shown,
                     WhileBusy(kSteeringPause, [&] { return ReadProgress(client, wanted.id); }));
    if (!shown.proposal().has_rollout())
      return absl::NotFoundError(absl::StrCat("proposal ", wanted.id, " has no stages"));
  }
  if (action != SteerRequest::NONE) {
    SteerRequest request;
    request.set_id(wanted.id);
    request.set_action(action);
    request.set_stage(shown.proposal().rollout().stage());
    request.set_reason(wanted.reason);
    ASSIGN_OR_RETURN(const auto response,
                     WhileBusy(kSteeringPause, [&] { return client.RolloutSteer(request); }));
    *shown.mutable_proposal() = response.proposal();
    shown.clear_progress();
  } else if (wanted.follows) {
    ASSIGN_OR_RETURN(*shown.mutable_proposal(), FollowProposal(*command, shown.proposal()));
    shown.clear_progress();
  }
  PrintRollout(*command, shown);
  if (!wanted.follows || !shown.proposal().has_wait()) return kDone;
  std::cout.flush();
  const absl::Status judged = AwaitWrittenRollout(command, shown.proposal());
  return judged.ok() ? kDone : Fail(judged, kFailed);
}

}  // namespace

void AddRollout(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<RolloutArguments>();
  CLI::App* const group =
      AddGroup(parent, "rollout", "Shows and steers changes that go out in stages. Only for Datum");
  AddVerb(group, "list", "Lists the open rollouts", {With(ListRollouts, wanted), kNoFields},
          arguments)
      ->add_flag("--all", wanted->all, "also those that have ended in the last 7 days");
  const auto add = [&](const char* name, SteerRequest::Action action, const char* help) {
    CLI::App* const verb =
        AddVerb(group, name, help, {With(RunRollout, wanted, action), kSimpleOrJson}, arguments);
    verb->add_option("id", wanted->id, "the number of the rollout")->required();
    return verb;
  };
  add("show", SteerRequest::NONE, "Prints the stage, its applications, and why it waits")
      ->add_flag("--wait", wanted->follows, "follow it to its end, and fail if its `apply` would");
  add("pause", SteerRequest::PAUSE, "Stops the bake time. The stage keeps the values");
  add("resume", SteerRequest::RESUME, "Ends a pause, and the wait for applications that have left");
  add("promote", SteerRequest::PROMOTE,
      "Ends the stage now. After the last one, the change is written");
  add("abort", SteerRequest::ABORT, "Returns all applications to the stored keys")
      ->add_option("-m,--message", wanted->reason, "the reason")
      ->check(CheckShortText);
  AddNote(group, "`apply --rollout` starts a rollout, and `proposal show` prints its diff.");
  AddExamples(group, {"rollout show 7", "rollout abort 7 -m 'more errors'"});
}

}  // namespace client
