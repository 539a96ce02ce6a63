// SPDX-License-Identifier: Apache-2.0

#include <iostream>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/commands.h"
#include "client/ctl/connection/busy.h"
#include "client/ctl/json.h"
#include "client/ctl/table.h"

namespace client {
namespace {

int FailWithAdvice(const absl::Status& status) {
  if (!absl::IsUnimplemented(status)) return Fail(status, kFailed);
  return Fail(absl::FailedPreconditionError(
                  "the member that answered runs Datum 0.1 or etcd, which have no cluster format. "
                  "Upgrade it first, or ask another member with --endpoints"),
              kFailed);
}

void Print(const datum::format::FormatStatusResponse& status, OutputFormat format) {
  if (format == OutputFormat::kJson) {
    std::cout << GoJson(status) << "\n";
    return;
  }
  Rows rows;
  for (const datum::format::MemberBuild& member : status.members()) {
    const bool connected = member.newest_format() != 0;
    rows.push_back({absl::StrCat(absl::Hex(member.id())), member.name(),
                    connected ? member.version() : "not connected",
                    connected ? absl::StrCat(member.newest_format()) : "-"});
  }
  std::cout << "Cluster format: " << status.format() << "\n";
  if (status.raise_unfinished()) {
    std::cout << "A raise of the format is unfinished: run `datumctl cluster upgrade` again\n";
  }
  if (format != OutputFormat::kTable) return PrintLines(rows, &std::cout);
  PrintTable({"ID", "NAME", "VERSION", "NEWEST FORMAT"}, rows, &std::cout);
}

// An upgrade that will be refused, or has nothing to do, needs no question.
Surprises SurprisesOfUpgrade(const datum::format::FormatStatusResponse& status) {
  for (const datum::format::MemberBuild& member : status.members()) {
    if (member.newest_format() <= status.format()) return {};
  }
  return {absl::StrCat("this leaves format ", status.format(),
                       " for good. Older versions cannot run in this cluster afterwards")};
}

int ShowFormat(Command* command) {
  const auto status = command->client->ClusterStatus();
  if (status.ok()) Print(*status, command->arguments.format);
  return status.ok() ? kDone : FailWithAdvice(status.status());
}

Exit RaiseFormat(Command* command) {
  const OutputFormat format = command->arguments.format;
  const auto status = command->client->ClusterStatus();
  if (!status.ok()) return FailWithAdvice(status.status());
  RETURN_IF_ERROR(Confirm(command->arguments, SurprisesOfUpgrade(*status), Asks::kIfSurprised));
  const auto upgraded = command->client->ClusterUpgrade();
  if (!upgraded.ok()) {
    const int code = FailWithAdvice(upgraded.status());
    if (IsInDoubt(upgraded.status())) {
      std::cerr
          << "The raise may have begun. Run this command again, and start no older version.\n";
    }
    return code;
  }
  if (format == OutputFormat::kJson) {
    std::cout << GoJson(*upgraded) << "\n";
  } else {
    std::cout << (upgraded->raised() ? "Cluster format raised to " : "Cluster format is already ")
              << upgraded->format() << "\n";
  }
  return kDone;
}

}  // namespace

void AddCluster(CLI::App* parent, Arguments* arguments) {
  CLI::App* group = AddGroup(parent, "cluster", "Shows and raises the format of the cluster");
  AddVerb(group, "status", "Shows the format, and the version and newest format of each member",
          {ShowFormat, kNoFields}, arguments);
  AddNote(AddVerb(group, "upgrade", "Raises the format, after all members were upgraded",
                  {RaiseFormat, kSimpleOrJson | kCautious}, arguments),
          "It refuses while a member is older or not connected. Afterwards older versions cannot\n"
          "run in this cluster, so save a snapshot first.");
}

}  // namespace client
