// SPDX-License-Identifier: Apache-2.0

#include <cstdint>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/ctl/command.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/json.h"
#include "client/ctl/table.h"
#include "client/ctl/text.h"

namespace client {
namespace {

std::string Maximum(int64_t maximum) { return maximum == 0 ? "-" : absl::StrCat(maximum); }

// For example "3 of 10", or "-" if the limit has no such maximum.
std::string UseOf(int64_t used, int64_t maximum) {
  return maximum == 0 ? "-" : absl::StrCat(used, " of ", maximum);
}

void Print(const datum::limits::LimitListResponse& response, OutputFormat format) {
  if (format == OutputFormat::kJson) {
    std::cout << GoJson(response) << "\n";
    return;
  }
  Rows rows;
  for (const datum::limits::LimitState& state : response.limits()) {
    const datum::limits::Limit& limit = state.limit();
    rows.push_back({limit.name(), limit.user().empty() ? "-" : limit.user(),
                    limit.prefix().empty() ? "-" : GoQuoted(limit.prefix()),
                    UseOf(state.keys(), limit.keys_max()),
                    UseOf(state.bytes() + state.retained_bytes(), limit.bytes_max()),
                    Maximum(limit.requests_per_second())});
  }
  if (format != OutputFormat::kTable) return PrintLines(rows, &std::cout);
  PrintTable({"NAME", "USER", "PREFIX", "KEYS", "BYTES", "REQUESTS/S"}, rows, &std::cout);
}

// The values of the flags that would set the limit, by their names.
std::map<std::string, std::string> FlagsOfLimit(const datum::limits::Limit& limit) {
  const auto text = [](int64_t maximum) { return maximum == 0 ? "" : absl::StrCat(maximum); };
  std::map<std::string, std::string> flags = {{"--user", limit.user()},
                                              {"--prefix", limit.prefix()},
                                              {"--keys", text(limit.keys_max())},
                                              {"--bytes", text(limit.bytes_max())},
                                              {"--requests", text(limit.requests_per_second())}};
  std::erase_if(flags, [](const auto& flag) { return flag.second.empty(); });
  return flags;
}

Surprises SurprisesOfLimit(const Client& client, const datum::limits::Limit& wanted,
                           const std::map<std::string, std::string>& old_flags) {
  Surprises surprises = IfMistyped(client, wanted.prefix());
  if (old_flags.empty() && wanted.user().empty() && wanted.prefix().size() <= 1) {
    surprises.emplace_back("this limits all users, at the top of the store");
  }
  for (const auto& [flag, value] : old_flags) {
    if (FlagsOfLimit(wanted).contains(flag)) continue;
    surprises.push_back(
        absl::StrCat("this replaces the whole limit, which loses ", flag, " ", GoQuoted(value)));
  }
  return surprises;
}

}  // namespace

Exit RunLimit(Command* command) {
  const Arguments& arguments = command->arguments;
  const Client& client = *command->client;
  const std::string& name = arguments.limit.name();
  ASSIGN_OR_RETURN(const auto before, client.LimitList());
  if (arguments.verb == Verb::kLimitList) {
    Print(before, arguments.format);
    return kDone;
  }
  std::map<std::string, std::string> old_flags;
  for (const datum::limits::LimitState& state : before.limits()) {
    if (state.limit().name() == name) old_flags = FlagsOfLimit(state.limit());
  }
  const bool sets = arguments.verb == Verb::kLimitSet;
  absl::Status done =
      Confirm(arguments, sets ? SurprisesOfLimit(client, arguments.limit, old_flags) : Surprises(),
              Asks::kIfSurprised);
  if (done.ok()) done = sets ? client.LimitSet(arguments.limit) : client.LimitRemove(name);
  if (!done.ok()) return Fail(done, kFailed);
  std::cout << "Limit " << name << (sets ? " set" : " removed") << "\n";
  std::vector<std::string> undo = {"--yes"};
  for (const auto& [flag, value] : old_flags) undo.push_back(absl::StrCat(flag, "=", value));
  PrintUndo(arguments, old_flags.empty() ? "limit remove" : "limit set", name, undo);
  return kDone;
}

}  // namespace client
