// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/applications/stages.h"

#include <algorithm>
#include <iostream>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/applications/applications.h"
#include "client/ctl/applications/waiting.h"
#include "client/ctl/commands.h"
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

std::string TimeOfMs(int64_t time_ms) { return absl::FormatDuration(absl::Milliseconds(time_ms)); }

std::string StateOfRollout(const Proposal& proposal) {
  if (proposal.state() != Proposal::OPEN)
    return absl::AsciiStrToLower(Proposal::State_Name(proposal.state()));
  if (!proposal.rollout().has_begun()) return "in review";
  return proposal.rollout().is_paused() ? "paused" : "running";
}

std::string PlaceOf(const datum::policy::Rollout& rollout) {
  const auto& stages = rollout.strategy().stages();
  if (rollout.stage() >= stages.size()) return "past all stages";
  return absl::StrCat("stage ", rollout.stage() + 1, " of ", stages.size(), " (",
                      stages[rollout.stage()], ")");
}

// Empty while there is nothing to say.
std::string NewsOf(const ProgressResponse& shown) {
  const datum::policy::Rollout& rollout = shown.proposal().rollout();
  const datum::policy::Progress& progress = shown.progress();
  if (!progress.waiting().empty()) return "waits: " + progress.waiting();
  if (progress.canaries().empty() || rollout.stage() >= rollout.sizes_size()) return "";
  return absl::StrCat(
      "bakes for ", TimeOfMs(rollout.strategy().bake_ms()), " on ", rollout.sizes(rollout.stage()),
      " of ",
      CountOfApplications(std::max(progress.applications(), rollout.sizes(rollout.stage()))));
}

std::string EndOfRollout(const ProgressResponse& shown) {
  const Proposal& proposal = shown.proposal();
  std::string text =
      (proposal.state() == Proposal::FAILED ? "has " : "is ") + StateOfRollout(proposal);
  if (proposal.revision() != 0)
    return absl::StrCat(text, " as revision ", proposal.revision(),
                        proposal.reason().empty() ? "" : ", but ", proposal.reason());
  if (!proposal.closed_by().empty()) text += " by " + proposal.closed_by();
  if (proposal.rollout().has_begun()) text += ", " + PlaceOf(proposal.rollout());
  text = base::Printable(proposal.reason().empty() ? text : text + ": " + proposal.reason());
  const std::string reason = ReasonIn(shown.culprit(), shown.culprit().report().trial_failure());
  return reason.empty() ? text : text + ": " + reason;
}

absl::StatusOr<ProgressResponse> ReadProgress(const Client& client, int64_t id) {
  datum::policy::ShowRequest request;
  request.set_id(id);
  return client.RolloutProgress(request);
}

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
  print("It ", NewsOf(shown));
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
  for (const Proposal& each : std::exchange(*list.mutable_proposals(), {})) {
    if (!each.has_rollout()) continue;
    *list.add_proposals() = each;
    rows.push_back({absl::StrCat(each.id()), StateOfRollout(each),
                    each.rollout().has_begun() ? PlaceOf(each.rollout()) : "-",
                    each.author().empty() ? "-" : each.author(), each.common_prefix(),
                    each.message()});
  }
  PrintList(command->arguments.format, list,
            {"ID", "STATE", "STAGE", "AUTHOR", "PREFIX", "MESSAGE"}, rows);
  return kDone;
}

// The commands that follow the rollout may use up a limit of requests.
auto Insist(const auto& call) {
  auto response = call();
  for (int left = 200; left > 0 && absl::IsResourceExhausted(response.status()); --left) {
    absl::SleepFor(absl::Milliseconds(25));
    response = call();
  }
  return response;
}

absl::Status AwaitWrittenRollout(Command* command, const Proposal& written) {
  command->arguments.keys.wait_timeout =
      absl::Milliseconds(store::OrOneMinute(written.wait().timeout_ms()));
  absl::Status judged = AwaitVerdict(*command, written.revision());
  if (!absl::IsNotFound(judged)) return judged;
  // If the cluster has only dropped the wait, the rollout has its result.
  ASSIGN_OR_RETURN(const ProgressResponse shown,
                   Insist([&] { return ReadProgress(*command->client, written.id()); }));
  const Proposal& now = shown.proposal();
  if (now.digest() != written.digest() || now.revision() != written.revision())
    return absl::AbortedError("the cluster was restored, and no longer has this revision");
  return now.reason().empty() ? absl::OkStatus() : absl::AbortedError(now.reason());
}

// Without an action, it only shows the rollout.
Exit RunRollout(Command* command, const RolloutArguments& wanted, SteerRequest::Action action) {
  const Client& client = *command->client;
  ProgressResponse shown;
  // Nothing must hold up an abort.
  if (action != SteerRequest::ABORT) {
    RETURN_IF_ERROR(CheckServerHasRollouts(client));
    ASSIGN_OR_RETURN(shown, Insist([&] { return ReadProgress(client, wanted.id); }));
    if (!shown.proposal().has_rollout())
      return absl::NotFoundError(absl::StrCat("proposal ", wanted.id, " has no stages"));
  }
  if (action != SteerRequest::NONE) {
    SteerRequest request;
    request.set_id(wanted.id);
    request.set_action(action);
    request.set_stage(shown.proposal().rollout().stage());
    request.set_reason(wanted.reason);
    ASSIGN_OR_RETURN(const auto response, Insist([&] { return client.RolloutSteer(request); }));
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

absl::StatusOr<Proposal> FollowProposal(const Command& command, const Proposal& proposal) {
  const std::string name =
      absl::StrCat(proposal.has_rollout() ? "rollout " : "proposal ", proposal.id());
  if (proposal.state() == Proposal::OPEN && proposal.rollout().has_begun())
    std::cerr << "The cluster runs " << name
              << ", also after Ctrl-C. To end it: datumctl rollout abort " << proposal.id() << "\n";
  for (std::string told;; absl::SleepFor(absl::Milliseconds(250))) {
    const absl::StatusOr<ProgressResponse> shown = ReadProgress(*command.client, proposal.id());
    if (!MayPass(shown.status()))
      return absl::AbortedError(
          absl::StrCat("cannot follow ", name, ": ", shown.status().message()));
    if (!shown.ok()) {
      if (!absl::IsResourceExhausted(shown.status()) && std::exchange(told, "-") != "-")
        std::cerr << "Warning: " << base::Printable(std::string(shown.status().message()))
                  << ". Still waiting\n";
      continue;
    }
    const Proposal& now = shown->proposal();
    if (now.digest() != proposal.digest())
      return absl::AbortedError("the cluster was restored, and " + name + " is another one now");
    if (now.state() == Proposal::WRITTEN) return now;
    if (now.state() != Proposal::OPEN)
      return absl::AbortedError(
          absl::StrCat("nothing was written: ", name, " ", EndOfRollout(*shown)));
    const std::string news = NewsOf(*shown);
    const std::string line =
        absl::StrCat("Rollout ", now.id(), ", ", PlaceOf(now.rollout()), ", ", news);
    if (!news.empty() && std::exchange(told, line) != line)
      ProgressOutput(command) << base::Printable(line) << "\n" << std::flush;
  }
}

std::optional<std::pair<int64_t, std::string>> FindRollout(
    const Client& client, const std::string& prefix,
    absl::FunctionRef<bool(const std::string&)> concerns) {
  const auto open = client.ProposalList({}).value_or(datum::policy::ProposalListResponse());
  for (const Proposal& each : open.proposals()) {
    const std::string& common = each.common_prefix();
    if (!each.rollout().has_begun() || !(common.starts_with(prefix) || prefix.starts_with(common)))
      continue;
    datum::policy::ShowRequest request;
    request.set_id(each.id());
    const auto shown = client.ProposalShow(request).value_or(datum::policy::ShowResponse());
    for (const auto& change : shown.changes()) {
      if (concerns(change.edit().key())) return std::pair(each.id(), change.edit().key());
    }
  }
  return std::nullopt;
}

absl::Status CheckServerHasRollouts(const Client& client) {
  if (!absl::IsUnimplemented(client.RolloutOutcome({}).status())) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the member that answered knows no rollouts, and cannot wait for a proposal's applications. "
      "Upgrade it");
}

std::string StagesOf(const datum::policy::Strategy& strategy) {
  if (strategy.stages().empty()) return "";
  return absl::StrCat(absl::StrJoin(strategy.stages(), ","), " with a bake time of ",
                      TimeOfMs(strategy.bake_ms()));
}

std::ostream& ProgressOutput(const Command& command) {
  return command.arguments.format == OutputFormat::kJson ? std::cerr : std::cout;
}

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
  add("resume", SteerRequest::RESUME, "Goes on, and replaces applications that have stopped");
  add("promote", SteerRequest::PROMOTE,
      "Ends the stage now. After the last one, the change is written");
  add("abort", SteerRequest::ABORT, "Returns all applications to the stored keys")
      ->add_option("-m,--message", wanted->reason, "the reason")
      ->check(CheckShortText);
  AddNote(group, "`apply --rollout` starts a rollout, and `proposal show` prints its diff.");
  AddExamples(group, {"rollout show 7", "rollout abort 7 -m 'more errors'"});
}

}  // namespace client
