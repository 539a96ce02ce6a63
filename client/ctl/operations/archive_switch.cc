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
#include "client/ctl/command.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/json.h"
#include "server/archive/layout/sealed.h"

namespace client {
namespace {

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

// Empty if there is none.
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

absl::StatusOr<SwitchResponse> Switch(const Command& command) {
  const Arguments& arguments = command.arguments;
  if (arguments.verb == Verb::kArchiveHandOver) {
    RETURN_IF_ERROR(
        Confirm(arguments, {"this cluster takes no writes afterwards"}, Asks::kIfSurprised));
    return command.client->ArchiveHandOver();
  }
  if (arguments.verb == Verb::kArchiveClaim)
    return command.client->ArchiveClaim(arguments.archive.force);
  return command.client->StandbyPromote(arguments.archive.force);
}

void PrintSwitch(Verb verb, const SwitchResponse& done) {
  const std::string timeline =
      done.timeline() == 0 ? "" : absl::StrCat(" in timeline ", done.timeline());
  if (verb == Verb::kArchiveHandOver) {
    std::cout << "Handed over at revision " << done.revision()
              << ". Now run `datumctl standby promote` on the standby\n";
  } else if (verb == Verb::kArchiveClaim) {
    std::cout << "This cluster takes writes" << timeline << "\n";
  } else if (done.new_revision() == done.revision()) {
    std::cout << "Promoted at revision " << done.revision() << timeline << ". Nothing is lost\n";
  } else {
    std::cout << "Promoted with all writes up to revision " << done.revision()
              << ". The cluster goes on at revision " << done.new_revision() << timeline << "\n";
  }
}

}  // namespace

int RunSwitch(Command* command) {
  const Verb verb = command->arguments.verb;
  const bool as_json = command->arguments.format == OutputFormat::kJson;
  if (verb == Verb::kArchiveStatus) {
    const auto status = command->client->ArchiveStatus();
    if (!status.ok()) return Fail(status.status(), kFailed);
    if (as_json) std::cout << GoJson(*status) << "\n";
    if (!as_json) PrintArchiveStatus(*status);
    const ArchiveArguments& wanted = command->arguments.archive;
    const std::string problem = wanted.check ? ProblemOf(*status, wanted.max_lag) : "";
    return problem.empty() ? kDone : Fail(absl::FailedPreconditionError(problem), kFailed);
  }
  if (verb == Verb::kArchiveBackUp) {
    const auto begun = command->client->ArchiveBackUp();
    if (!begun.ok()) return Fail(begun.status(), kFailed);
    std::cout
        << (as_json ? GoJson(*begun)
                    : "A full backup begins. `datumctl archive list` shows it when it is complete")
        << "\n";
    return kDone;
  }
  if (verb == Verb::kStandbyPromote && command->client->endpoints().size() != 1) {
    return Fail(absl::InvalidArgumentError("--endpoints must name the one standby to promote"),
                kBadUsage);
  }
  const auto done = Switch(*command);
  if (!done.ok()) return Fail(done.status(), kFailed);
  if (!done->warning().empty())
    std::cerr << "Warning: " << base::Printable(done->warning()) << "\n";
  if (as_json) std::cout << GoJson(*done) << "\n";
  if (!as_json) PrintSwitch(verb, *done);
  const absl::Status serves =
      verb == Verb::kStandbyPromote ? WaitUntilPromoted(*command->client) : absl::OkStatus();
  return serves.ok() ? kDone : Fail(serves, kFailed);
}

}  // namespace client
