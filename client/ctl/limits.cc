// SPDX-License-Identifier: Apache-2.0

#include <cstdint>
#include <iostream>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/ctl/command.h"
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

}  // namespace

int RunLimit(Command* command) {
  const Arguments& arguments = command->arguments;
  const std::string& name = arguments.limit.name();
  if (arguments.verb == Verb::kLimitList) {
    const auto response = command->client->LimitList();
    if (!response.ok()) return Fail(response.status(), kFailed);
    Print(*response, arguments.format);
    return kDone;
  }
  const bool sets = arguments.verb == Verb::kLimitSet;
  const absl::Status done =
      sets ? command->client->LimitSet(arguments.limit) : command->client->LimitRemove(name);
  if (!done.ok()) return Fail(done, kFailed);
  std::cout << "Limit " << name << (sets ? " set" : " removed") << "\n";
  return kDone;
}

}  // namespace client
