// SPDX-License-Identifier: Apache-2.0
//
// The command `inspect`. With data directories, it needs no server. Without any, it asks the
// members.

#include <algorithm>
#include <iostream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "base/http_client/client.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/commands.h"
#include "client/ctl/json.h"
#include "client/ctl/table.h"
#include "nlohmann/json.hpp"
#include "server/archive/layout/sealed.h"
#include "server/backups/copies.h"

namespace client {
namespace {

using datum::inspect::Advice;
using datum::inspect::InspectResponse;
using datum::inspect::Member;

std::string LastWriteOf(const server::Copy& copy) {
  return copy.time_ms == 0 ? "" : server::archive::TimeText(copy.time_ms);
}

std::string RemarkOn(const server::Copy& copy) {
  return copy.read.ok() ? copy.damage : std::string(copy.read.message());
}

void PrintCopiesAsJson(const std::vector<server::Copy>& copies,
                       const std::vector<const server::Copy*>& newest) {
  const auto hex = [](uint64_t id) {
    return id == 0 ? "" : absl::StrCat(absl::Hex(id, absl::kZeroPad16));
  };
  auto shown = nlohmann::json::array();
  for (const server::Copy& copy : copies) {
    auto ancestors = nlohmann::json::array();
    for (const uint64_t id : copy.ancestry.ancestors()) ancestors.push_back(hex(id));
    shown.push_back({{"path", copy.path},
                     {"member", copy.member},
                     {"history", hex(copy.ancestry.id())},
                     {"ancestors", ancestors},
                     {"revision", copy.revision},
                     {"term", copy.term},
                     {"index", copy.index},
                     {"time", LastWriteOf(copy)},
                     {"newest", std::ranges::contains(newest, &copy)},
                     {"error", RemarkOn(copy)}});
  }
  std::cout << nlohmann::json{{"copies", shown}}.dump(-1, ' ', false,
                                                      nlohmann::json::error_handler_t::replace)
            << "\n";
}

void PrintCopies(const std::vector<server::Copy>& copies,
                 const std::vector<const server::Copy*>& newest) {
  Rows rows;
  for (const server::Copy& copy : copies) {
    const auto number = [&](auto value) { return copy.read.ok() ? absl::StrCat(value) : ""; };
    rows.push_back({copy.path, copy.member, store::IncarnationText(copy.ancestry),
                    number(copy.revision), number(copy.term), number(copy.index),
                    LastWriteOf(copy)});
  }
  PrintTable({"COPY", "MEMBER", "HISTORY", "REVISION", "TERM", "INDEX", "LAST WRITE"}, rows,
             &std::cout);
  std::set<std::string> unseen;
  for (const server::Copy* copy : newest) unseen.insert(copy->voters.begin(), copy->voters.end());
  for (const server::Copy& copy : copies) unseen.erase(copy.member);
  for (const server::Copy* copy : newest) {
    std::cout << (newest.size() > 1 ? "May be the newest: "
                  : unseen.empty()  ? "Newest: "
                                    : "Newest of these: ")
              << base::Printable(copy->path) << "\n";
  }
  if (!unseen.empty()) {
    std::cout
        << base::Printable(absl::StrJoin(unseen, ", "))
        << " may have newer data. Without a directory, `datumctl inspect` asks all members.\n";
  }
  if (newest.size() > 1)
    std::cout
        << "Each of these may have writes that the others lack. Choose by their last writes.\n";
}

http_client::Request RequestTo(absl::string_view endpoint, const Options& options) {
  http_client::Request request = {.certificate_file = options.tls.certificate_file,
                                  .key_file = options.tls.key_file,
                                  .accepts_any_server = options.tls.skip_verify,
                                  .may_use_proxy = false,
                                  .patience = absl::ToChronoNanoseconds(options.dial_timeout)};
  bool has_tls = absl::ConsumePrefix(&endpoint, "unixs:");
  if (has_tls || absl::ConsumePrefix(&endpoint, "unix:")) {
    request.unix_socket =
        std::string(absl::StripPrefix(std::exchange(endpoint, "localhost"), "//"));
  } else {
    has_tls = absl::ConsumePrefix(&endpoint, "https://") ||
              (!absl::ConsumePrefix(&endpoint, "http://") && options.tls.given());
  }
  request.url = absl::StrCat(has_tls ? "https://" : "http://", absl::StripSuffix(endpoint, "/"),
                             "/datum/waiting");
  return request;
}

// A member that waits speaks only plain HTTP (server/inspect_port.h).
absl::StatusOr<InspectResponse> Ask(const Command& command, const std::string& endpoint) {
  const Options& options = command.arguments.options;
  http_client::Client http(options.tls.ca_file);
  http_client::Request request = RequestTo(endpoint, options);
  absl::StatusOr<http_client::Response> response = http.Send(request);
  if (response.ok() && response->status == 401 && !options.username.empty()) {
    request.headers = {"Authorization: Basic " +
                       absl::Base64Escape(options.username + ":" + options.password)};
    response = http.Send(request);
  }
  if (response.ok() && response->body.starts_with("datum: ") && !response->ok())
    return absl::PermissionDeniedError(base::Printable(response->body));
  if (InspectResponse report;
      response.ok() && response->ok() && report.ParseFromString(response->body))
    return report;
  absl::StatusOr<InspectResponse> report = command.client->Inspect(endpoint);
  if (!absl::IsUnimplemented(report.status())) return report;
  return absl::UnimplementedError("it runs etcd, or Datum before 0.5; name the data directories");
}

size_t CountAnswers(const InspectResponse& report) {
  return std::ranges::count(report.members(), "", &Member::error);
}

void PrintMembers(const InspectResponse& report) {
  Rows rows;
  for (const Member& member : report.members()) {
    const int64_t revision = member.contents().revision();
    const int64_t time_ms = member.contents().last_write_ms();
    rows.push_back({member.name(), member.peer_url(), member.state(), member.history(),
                    revision == 0 ? "" : absl::StrCat(revision),
                    time_ms == 0 ? "" : server::archive::TimeText(time_ms)});
  }
  PrintTable({"MEMBER", "PEER URL", "STATE", "HISTORY", "REVISION", "LAST WRITE"}, rows,
             &std::cout);
  for (const Member& member : report.members()) {
    if (!member.error().empty())
      std::cout << base::Printable(
                       absl::StrCat(member.name().empty() ? member.peer_url() : member.name(),
                                    " is silent: ", member.error()))
                << "\n";
  }
}

void PrintAdvice(const Advice& advice) {
  std::cout << "\n"
            << base::Printable(absl::StrJoin(advice.members(), ", ") + ": " + advice.cause())
            << ".\n";
  int number = 0;
  for (const datum::inspect::Way& way : advice.ways()) {
    std::cout << "\n"
              << (advice.ways_size() > 1 ? absl::StrCat("(", ++number, ") ") : "")
              << base::Printable(way.condition()) << ":\n";
    for (const datum::inspect::Step& step : way.steps())
      std::cout << "    " << base::Printable(step.text()) << "\n";
    std::cout << "    Cost: " << base::Printable(way.cost()) << ".\n";
  }
}

// Prints the members that `best` has not heard, and returns true if there are any.
bool PrintOtherParts(const InspectResponse& best, const std::vector<InspectResponse>& all) {
  std::set<std::string> places;
  const auto adds_places = [&](const InspectResponse& report) {
    const size_t known = places.size();
    for (const Member& member : report.members()) {
      if (member.error().empty()) places.insert(member.name() + "=" + member.peer_url());
    }
    return places.size() > known;
  };
  adds_places(best);
  bool is_split = false;
  for (const InspectResponse& report : all) {
    if (!adds_places(report)) continue;
    is_split = true;
    std::cout << "\n";
    PrintMembers(report);
  }
  if (!is_split) return false;
  std::cout
      << "\nThese members run, but do not reach each other. Mend that first, because a restore "
         "on each side\nwould make several clusters. If the hosts have new addresses:\n"
         "    restart all members with `--initial-cluster="
      << base::Printable(absl::StrJoin(places, ",")) << "`\n";
  return true;
}

Exit InspectMembers(Command* command) {
  // During a partition, members see different parts of the cluster.
  std::vector<InspectResponse> reports;
  for (const std::string& endpoint : command->client->endpoints()) {
    absl::StatusOr<InspectResponse> report = Ask(*command, endpoint);
    if (report.ok()) {
      reports.push_back(*std::move(report));
    } else {
      std::cerr << "Warning: "
                << base::Printable(absl::StrCat(endpoint, ": ", report.status().message())) << "\n";
    }
  }
  if (reports.empty()) {
    return absl::UnavailableError(
        "no member has sent a report. Name others in --endpoints. For a member that does not run, "
        "name its data directory");
  }
  const auto best = std::ranges::max_element(reports, {}, CountAnswers);
  const bool serves = std::ranges::contains(best->members(), "serves", &Member::state);
  if (command->arguments.format == OutputFormat::kJson) {
    std::cout << GoJson(*best) << "\n";
    return kDone;
  }
  PrintMembers(*best);
  if (PrintOtherParts(*best, reports)) return kDone;
  for (const Advice& advice : best->advice()) PrintAdvice(advice);
  if (best->advice().empty())
    std::cout << (serves ? "The cluster serves.\n"
                         : "No member serves yet. Ask again in a few seconds.\n");
  return kDone;
}

Exit RunInspect(Command* command, const std::vector<std::string>& directories) {
  if (directories.empty()) return InspectMembers(command);
  std::vector<server::Copy> copies;
  for (const std::string& directory : directories) {
    ASSIGN_OR_RETURN(const auto found, server::FindCopies(directory));
    if (found.empty())
      std::cerr << "Warning: " << base::Printable(directory) << " has no data of Datum\n";
    copies.insert(copies.end(), found.begin(), found.end());
  }
  const std::vector<const server::Copy*> newest = server::NewestCopies(copies);
  if (command->arguments.format == OutputFormat::kJson) {
    PrintCopiesAsJson(copies, newest);
  } else if (!copies.empty()) {
    PrintCopies(copies, newest);
  }
  // A copy that was not read may be the newest.
  bool has_read_all = !copies.empty();
  for (const server::Copy& copy : copies) {
    if (RemarkOn(copy).empty()) continue;
    std::cerr << "Warning: " << base::Printable(absl::StrCat(copy.path, ": ", RemarkOn(copy)))
              << "\n";
    has_read_all = false;
  }
  return has_read_all ? kDone : kFailed;
}

}  // namespace

void AddInspect(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<std::vector<std::string>>();
  CLI::App* inspect =
      AddVerb(parent, "inspect",
              "Shows the state and the data of each member, and what to run if they do not serve",
              {With(RunInspect, wanted), kNoFields}, arguments);
  inspect->add_option("directories", *wanted, "read these data directories, and ask no member");
  inspect->callback([=] { arguments->traits |= wanted->empty() ? 0 : kOffline; });
  AddNote(inspect,
          "It needs no quorum, and changes nothing. With authentication, it is for root.\nWith "
          "directories, it also lists the copies that are set aside there, and exits with\n1 if it "
          "cannot read all copies.");
  AddExamples(inspect, {"inspect", "inspect n1.datum n2.datum"});
}

}  // namespace client
