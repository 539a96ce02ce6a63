// SPDX-License-Identifier: Apache-2.0
//
// The command `inspect`. With data directories, it needs no server.

#include <algorithm>
#include <iostream>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/commands.h"
#include "client/ctl/operations/inspect_members.h"
#include "client/ctl/table.h"
#include "nlohmann/json.hpp"
#include "server/archive/layout/sealed.h"
#include "server/backups/copies.h"

namespace client {
namespace {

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
                     {"newest", std::ranges::count(newest, &copy) > 0},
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
