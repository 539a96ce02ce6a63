// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/applications/stages.h"

#include <algorithm>
#include <iostream>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/status.h"
#include "base/time.h"
#include "base/utf8.h"
#include "client/ctl/applications/applications.h"
#include "client/ctl/connection/busy.h"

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
  const std::string& settings = progress.restarts().report().needs_restart();
  if (!progress.waiting().empty())
    return absl::StrCat("waits: ", progress.waiting(),
                        settings.empty() ? "" : " (" + settings + ")");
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

// Returns OK if the rollout has ended by now.
static absl::Status AbortLate(const Command& command, int64_t id) {
  datum::policy::SteerRequest request;
  request.set_id(id);
  request.set_action(request.ABORT);
  request.set_reason("its time limit of " +
                     absl::FormatDuration(command.arguments.keys.rollout_timeout) + " is over");
  const auto abort = [&] { return command.client->RolloutSteer(request); };
  const absl::Status aborted = WhileBusy(absl::Seconds(1), abort).status();
  const auto now = ReadProgress(*command.client, id);
  if (now.ok() && now->proposal().state() != Proposal::OPEN) return absl::OkStatus();
  return absl::AbortedError(absl::StrCat("the time limit is over, and proposal ", id,
                                         " may still be written: ", aborted.message()));
}

absl::StatusOr<Proposal> FollowProposal(const Command& command, const Proposal& proposal) {
  const std::string name =
      absl::StrCat(proposal.has_rollout() ? "rollout " : "proposal ", proposal.id());
  if (proposal.state() == Proposal::OPEN && proposal.rollout().has_begun())
    std::cerr << "The cluster runs " << name
              << ", also after Ctrl-C. To end it: datumctl rollout abort " << proposal.id() << "\n";
  const base::SystemClock clock;
  const base::TimePoint began = clock.Now();
  std::set<std::string> unhealthy;
  for (std::string told;; absl::SleepFor(absl::Milliseconds(250))) {
    if (absl::FromChrono(clock.Now() - began) >= command.arguments.keys.rollout_timeout)
      RETURN_IF_ERROR(AbortLate(command, proposal.id()));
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
    for (const datum::policy::Canary& canary : shown->progress().canaries()) {
      const std::string& failing = canary.before().failing();
      if (canary.state() == canary.HEALTHY && !failing.empty() && unhealthy.insert(failing).second)
        std::cerr << "Note: " << base::Printable(canary.name())
                  << " was unhealthy before the change, so this does not count: "
                  << base::Printable(failing) << "\n";
    }
    const std::string activity = ActivityOf(*shown);
    const std::string line =
        absl::StrCat("Rollout ", now.id(), ", ", StageOfRollout(now.rollout()), ", ", activity);
    if (!activity.empty() && std::exchange(told, line) != line)
      ProgressOutput(command) << base::Printable(line) << "\n" << std::flush;
  }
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
