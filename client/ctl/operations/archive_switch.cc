// SPDX-License-Identifier: Apache-2.0
//
// The commands that ask a server about its archive, or switch from one cluster to another.

#include <iostream>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/commands.h"
#include "client/ctl/json.h"
#include "server/archive/layout/sealed.h"

namespace client {
namespace {

struct SwitchArguments {
  bool force = false;
  bool check = false;
  absl::Duration max_lag = absl::Minutes(2);
};

using ArchiveStatus = datum::archive::StatusResponse;
using datum::archive::SwitchResponse;
using server::archive::TimeText;

constexpr absl::Duration kPromotedPatience = absl::Minutes(1);

void PrintArchiveStatus(const ArchiveStatus& status) {
  const bool is_standby = status.role() == ArchiveStatus::STANDBY;
  if (status.fenced()) {
    std::cout << "Fenced: this cluster takes no writes"
              << (status.timeline() == 0 ? "\n"
                                         : ". `datumctl archive claim` undoes a hand-over\n");
  }
  if (status.role() == ArchiveStatus::NONE) {
    std::cout << "This member has no --archive-url\n";
    return;
  }
  std::cout << "Role: " << (is_standby ? "standby" : "primary") << "\n";
  if (!status.url().empty())
    std::cout << "Archive: " << base::Printable(status.url())
              << (status.encrypted() ? " (encrypted)" : "") << "\n";
  if (status.timeline() != 0) {
    std::cout << "Timeline: " << status.timeline() << "\n";
    if (status.recoverable_from_ms() != 0) {
      std::cout << "Recoverable from: revision " << status.recoverable_from_revision() << " ("
                << TimeText(status.recoverable_from_ms()) << ")\n";
    } else if (!is_standby) {
      std::cout << "Recoverable from: no full backup seen yet\n";
    }
    std::cout << (is_standby ? "Applied" : "Archived") << ": revision " << status.revision() << " ("
              << TimeText(status.time_ms()) << ")\n";
  }
  std::cout << "Lag: " << absl::Milliseconds(status.lag_ms()) << "\n";
  if (status.gaps() > 0) std::cout << "Gaps: " << status.gaps() << "\n";
  if (!status.error().empty())
    std::cout << "Last error: " << base::Printable(status.error()) << "\n";
  if (!status.damage().empty()) std::cout << "Damage: " << base::Printable(status.damage()) << "\n";
}

// Returns why `archive status --check` must fail, or an empty text.
std::string ProblemOf(const ArchiveStatus& status, absl::Duration max_lag) {
  if (status.role() == ArchiveStatus::NONE) return "this member has no --archive-url";
  if (!status.error().empty()) return "the last attempt has failed";
  if (!status.damage().empty()) return "the archive is damaged";
  if (absl::Milliseconds(status.lag_ms()) > max_lag) return "the lag is above --max-lag";
  if (status.role() == ArchiveStatus::PRIMARY && status.recoverable_from_ms() == 0)
    return "the newest log has no full backup";
  return "";
}

// The server starts again as a member. A script may go on when that one has a leader.
absl::Status WaitUntilPromoted(const Client& client) {
  for (const absl::Time deadline = absl::Now() + kPromotedPatience; absl::Now() < deadline;
       absl::SleepFor(absl::Milliseconds(20))) {
    const auto status = client.ArchiveStatus();
    if (status.ok() && status->role() != ArchiveStatus::STANDBY && client.ClusterStatus().ok())
      return absl::OkStatus();
    // A token of the standby ends with the promotion.
    if (absl::IsUnauthenticated(status.status())) return absl::OkStatus();
    // So does root's password, if --root-password-file has another one.
    if (absl::StrContains(status.status().message(), "authentication failed"))
      return absl::OkStatus();
  }
  return absl::DeadlineExceededError(
      "the standby is promoted, but does not serve yet; see its log");
}

Exit RunArchiveStatus(Command* command, const SwitchArguments& wanted) {
  ASSIGN_OR_RETURN(const auto status, command->client->ArchiveStatus());
  if (command->arguments.format == OutputFormat::kJson) {
    std::cout << GoJson(status) << "\n";
  } else {
    PrintArchiveStatus(status);
  }
  const std::string problem = wanted.check ? ProblemOf(status, wanted.max_lag) : "";
  if (!problem.empty()) return absl::FailedPreconditionError(problem);
  return kDone;
}

Exit RunBackUp(Command* command) {
  ASSIGN_OR_RETURN(const auto begun, command->client->ArchiveBackUp());
  std::cout << (command->arguments.format == OutputFormat::kJson
                    ? GoJson(begun)
                    : "A full backup begins. `datumctl archive list` shows it when it is complete")
            << "\n";
  return kDone;
}

std::string InTimeline(const SwitchResponse& done) {
  return done.timeline() == 0 ? "" : absl::StrCat(" in timeline ", done.timeline());
}

void PrintSwitch(const Command& command, const SwitchResponse& done, const std::string& text) {
  if (!done.warning().empty()) std::cerr << "Warning: " << base::Printable(done.warning()) << "\n";
  std::cout << (command.arguments.format == OutputFormat::kJson ? GoJson(done) : text) << "\n";
}

Exit RunHandOver(Command* command) {
  RETURN_IF_ERROR(
      Confirm(command->arguments, {"this cluster takes no writes afterwards"}, Asks::kIfSurprised));
  ASSIGN_OR_RETURN(const auto done, command->client->ArchiveHandOver());
  PrintSwitch(*command, done,
              absl::StrCat("Handed over at revision ", done.revision(),
                           ". Now run `datumctl standby promote` on the standby"));
  return kDone;
}

Exit RunClaim(Command* command, const SwitchArguments& wanted) {
  ASSIGN_OR_RETURN(const auto done, command->client->ArchiveClaim(wanted.force));
  PrintSwitch(*command, done, "This cluster takes writes" + InTimeline(done));
  return kDone;
}

std::string PromotionText(const SwitchResponse& done) {
  if (done.new_revision() == done.revision())
    return absl::StrCat("Promoted at revision ", done.revision(), InTimeline(done),
                        ". Nothing is lost");
  return absl::StrCat("Promoted with all writes up to revision ", done.revision(),
                      ". The cluster goes on at revision ", done.new_revision(), InTimeline(done));
}

Exit RunStandbyPromote(Command* command, const SwitchArguments& wanted) {
  if (command->client->endpoints().size() != 1) {
    return Fail(absl::InvalidArgumentError("--endpoints must name the one standby to promote"),
                kBadUsage);
  }
  ASSIGN_OR_RETURN(const auto done, command->client->StandbyPromote(wanted.force));
  PrintSwitch(*command, done, PromotionText(done));
  RETURN_IF_ERROR(WaitUntilPromoted(*command->client));
  return kDone;
}

}  // namespace

void AddSwitch(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<SwitchArguments>();
  CLI::App* const group = parent->get_subcommand("archive");
  CLI::App* status =
      AddVerb(group, "status", "Shows the lag of a member's archive, or of a standby",
              {With(RunArchiveStatus, wanted), kSimpleOrJson}, arguments);
  CLI::Option* check = status->add_flag(
      "--check", wanted->check, "exit with 1 if the archive is missing, fails, is damaged or lags");
  AddDuration(status, "--max-lag", &wanted->max_lag, "the lag that --check allows")->needs(check);
  AddVerb(group, "back-up", "Begins a full backup into the archive now", {RunBackUp, 0}, arguments);
  AddVerb(group, "hand-over", "Stops all writes and archives the last ones, for a planned switch",
          {RunHandOver, kSimpleOrJson | kWaitsLong | kCautious}, arguments);
  AddVerb(group, "claim", "Makes this cluster the owner of its archive, and undoes a hand-over",
          {With(RunClaim, wanted), kSimpleOrJson | kWaitsLong}, arguments)
      ->add_flag("--force", wanted->force,
                 "also if another cluster archives there, or the archive is out of reach");

  CLI::App* standby = AddGroup(parent, "standby", "Manages a server that follows an archive");
  AddVerb(standby, "promote", "Makes the standby a cluster that others can join",
          {With(RunStandbyPromote, wanted), kSimpleOrJson | kWaitsLong}, arguments)
      ->add_flag("--force", wanted->force,
                 "also if the primary still archives, or the archive is out of reach");
  AddExamples(standby, {"standby promote --endpoints standby:2379"});
}

}  // namespace client
