// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/applications/stages.h"

#include <algorithm>
#include <iostream>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/applications/applications.h"

namespace client {

using datum::policy::ProgressResponse;
using datum::policy::Proposal;

std::string TimeOfMs(int64_t time_ms) { return absl::FormatDuration(absl::Milliseconds(time_ms)); }

std::string StateOfRollout(const Proposal& proposal) {
  if (proposal.state() != Proposal::OPEN)
    return absl::AsciiStrToLower(Proposal::State_Name(proposal.state()));
  if (!proposal.rollout().has_begun()) return "in review";
  return proposal.rollout().is_paused() ? "paused" : "running";
}

std::string StageOfRollout(const datum::policy::Rollout& rollout) {
  const auto& stages = rollout.strategy().stages();
  if (rollout.stage() >= stages.size()) return "past all stages";
  return absl::StrCat("stage ", rollout.stage() + 1, " of ", stages.size(), " (",
                      stages[rollout.stage()], ")");
}

std::string ActivityOf(const ProgressResponse& shown) {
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
  if (proposal.rollout().has_begun()) text += ", " + StageOfRollout(proposal.rollout());
  text = base::Printable(proposal.reason().empty() ? text : text + ": " + proposal.reason());
  const std::string reason = ReasonIn(shown.culprit(), shown.culprit().report().trial_failure());
  return reason.empty() ? text : text + ": " + reason;
}

absl::StatusOr<ProgressResponse> ReadProgress(const Client& client, int64_t id) {
  datum::policy::ShowRequest request;
  request.set_id(id);
  return client.RolloutProgress(request);
}

absl::StatusOr<Proposal> FollowProposal(const Command& command, const Proposal& proposal) {
  const std::string name =
      absl::StrCat(proposal.has_rollout() ? "rollout " : "proposal ", proposal.id());
  if (proposal.state() == Proposal::OPEN && proposal.rollout().has_begun())
    std::cerr << "The cluster runs " << name
              << ", also after Ctrl-C. To end it: datumctl rollout abort " << proposal.id() << "\n";
  for (std::string told;; absl::SleepFor(absl::Milliseconds(250))) {
    const absl::StatusOr<ProgressResponse> shown = ReadProgress(*command.client, proposal.id());
    if (!MayPollAgain(shown.status()))
      return absl::AbortedError(
          absl::StrCat("cannot follow ", name, ": ", shown.status().message()));
    if (!shown.ok()) {
      if (absl::IsResourceExhausted(shown.status())) {
        // Slow down, because the same user may need a request within the rate limit for an abort.
        absl::SleepFor(absl::Seconds(1));
      } else if (std::exchange(told, "-") != "-") {
        std::cerr << "Warning: " << base::Printable(std::string(shown.status().message()))
                  << ". Still waiting\n";
      }
      continue;
    }
    const Proposal& now = shown->proposal();
    if (now.digest() != proposal.digest())
      return absl::AbortedError("the cluster was restored, and " + name + " is another one now");
    if (now.state() == Proposal::WRITTEN) return now;
    if (now.state() != Proposal::OPEN)
      return absl::AbortedError(
          absl::StrCat("nothing was written: ", name, " ", EndOfRollout(*shown)));
    const std::string activity = ActivityOf(*shown);
    const std::string line =
        absl::StrCat("Rollout ", now.id(), ", ", StageOfRollout(now.rollout()), ", ", activity);
    if (!activity.empty() && std::exchange(told, line) != line)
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

}  // namespace client
