// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/applications/applications.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/plan.h"
#include "client/ctl/connection/busy.h"
#include "client/ctl/json.h"
#include "client/ctl/table.h"
#include "client/ctl/text.h"
#include "common/verdicts.h"

namespace client {
namespace {

std::string ReasonOf(const datum::applications::Application& application) {
  const auto& report = application.report();
  if (report.refused_revision() != 0) return ReasonIn(application, report.refusal());
  if (report.tried_ms() > 0) return absl::StrCat("tries rollout ", report.rollout());
  if (report.needs_restart().empty()) return "-";
  return "needs a restart: " + base::Printable(report.needs_restart());
}

Exit RunApplications(Command* command) {
  const Arguments& arguments = command->arguments;
  const std::string prefix = arguments.keys.prefix.value_or("");
  ASSIGN_OR_RETURN(const auto listing, ListApplications(*command->client, prefix));
  const auto cell = [](int64_t revision) { return revision == 0 ? "-" : absl::StrCat(revision); };
  Rows rows;
  Surprises surprises;
  for (const auto& member : listing.members()) {
    if (member.outcome() != datum::applications::MemberApplications::ANSWERED ||
        member.left_out() > 0) {
      surprises.push_back("the list may lack applications of the member " +
                          GoQuoted(member.name()));
    }
    for (const auto& application : member.applications()) {
      const auto& report = application.report();
      rows.push_back({Who(application), member.name(), absl::StrJoin(report.prefixes(), " "),
                      cell(report.accepted_revision()), cell(report.refused_revision()),
                      ReasonOf(application)});
    }
  }
  if (rows.empty() && surprises.empty()) surprises = IfUnused(*command->client, prefix);
  PrintList(arguments.format, listing,
            {"APPLICATION", "MEMBER", "PREFIXES", "ACCEPTED", "REFUSED", "REASON"}, rows);
  const absl::Status confirmed = Confirm(arguments, surprises, Asks::kNever);
  return confirmed.ok() ? kDone : Fail(confirmed, kFailed);
}

}  // namespace

std::string Who(const datum::applications::Application& application) {
  const std::string& user = application.user();
  return base::Printable(absl::StrCat(application.report().name(), " (", user,
                                      user.empty() ? "" : " at ", application.client(), ")"));
}

std::string ReasonIn(const datum::applications::Application& application,
                     const std::string& reason) {
  return application.is_partial() ? "you may not read all of its keys, so its reason is hidden"
                                  : base::Printable(reason);
}

std::string CountOfApplications(int count) {
  return absl::StrCat(count, count == 1 ? " application" : " applications");
}

bool MayPollAgain(const absl::Status& status) {
  return status.ok() || IsInDoubt(status) || absl::IsResourceExhausted(status);
}

absl::StatusOr<datum::applications::ListResponse> ListApplications(
    const Client& client, const std::string& prefix, int64_t revision, int64_t deletes_until,
    const std::vector<std::string>& keys) {
  const etcdserverpb::RangeRequest range = PrefixOf(prefix);
  datum::applications::ListRequest request;
  request.set_key(range.key());
  request.set_range_end(range.range_end());
  request.set_revision(revision);
  request.set_deletes_until(deletes_until);
  common::AskAbout(keys, &request);
  auto listing = client.Applications(request);
  if (!absl::IsUnimplemented(listing.status())) return listing;
  return absl::FailedPreconditionError(
      "the member that answered takes no reports of applications. It needs Datum 0.3");
}

void AddApplications(CLI::App* parent, Arguments* arguments) {
  PrefixArguments* const keys = &arguments->keys;
  CLI::App* const app =
      AddVerb(parent, "applications", "Lists who has accepted or refused a prefix. Only for Datum",
              {RunApplications, kNoFields | kCautious}, arguments);
  AddText(app, "prefix", &keys->prefix, "the prefix of the keys (default: all)");
  AddExamples(app, {"applications /shop/ -w table"});
}

}  // namespace client
