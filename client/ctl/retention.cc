// SPDX-License-Identifier: Apache-2.0

#include <iostream>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/status.h"
#include "client/ctl/command.h"
#include "client/ctl/json.h"
#include "client/ctl/table.h"
#include "client/ctl/text.h"
#include "client/ctl/when.h"

namespace client {
namespace {

using datum::config::RetentionResponse;

constexpr absl::Duration kPatience = absl::Minutes(10);

absl::Status CompactAll(const Client& client) {
  ASSIGN_OR_RETURN(const RetentionResponse now, client.RetentionList());
  const absl::Status compacted = client.Compact(now.header().revision()).status();
  // Another client has compacted that far.
  return absl::IsOutOfRange(compacted) ? absl::OkStatus() : compacted;
}

absl::StatusOr<RetentionResponse> Send(const Client& client, Verb verb,
                                       const RetentionArguments& wanted) {
  if (verb == Verb::kRetentionList) return client.RetentionList();
  if (verb == Verb::kRetentionRemove) return client.RetentionRemove(wanted.key);
  if (verb == Verb::kRetentionPurge) {
    if (wanted.compact) RETURN_IF_ERROR(CompactAll(client));
    const auto range = wanted.prefix ? PrefixOf(wanted.key) : RangeOf(wanted.key);
    return client.RetentionPurge(range.key(), range.range_end());
  }
  datum::config::RetentionRule rule;
  rule.set_prefix(wanted.key);
  rule.set_versions(wanted.versions);
  rule.set_age_seconds(absl::ToInt64Seconds(absl::Ceil(wanted.age, absl::Seconds(1))));
  return client.RetentionSet(rule);
}

absl::StatusOr<RetentionResponse> WaitForEnd(const Client& client, RetentionResponse response) {
  if (response.unfinished()) std::cerr << "The leader is copying and dropping versions.\n";
  for (const absl::Time until = absl::Now() + kPatience; response.unfinished();) {
    if (absl::Now() > until) {
      return absl::DeadlineExceededError(
          "the change is stored, but not carried out yet. The leader's log says if space is "
          "missing");
    }
    absl::SleepFor(absl::Milliseconds(250));
    ASSIGN_OR_RETURN(response, client.RetentionList());
  }
  return response;
}

void PrintRules(const RetentionResponse& response, OutputFormat format) {
  Rows rows;
  for (const datum::config::RetentionRule& rule : response.rules()) {
    rows.push_back({GoQuoted(rule.prefix()),
                    rule.versions() == 0 ? "-" : absl::StrCat(rule.versions()),
                    rule.age_seconds() == 0 ? "-" : FormatAge(rule.age_seconds())});
  }
  if (format == OutputFormat::kTable) {
    PrintTable({"PREFIX", "VERSIONS", "AGE"}, rows, &std::cout);
  } else {
    PrintLines(rows, &std::cout);
  }
  std::cerr << "Retained history: " << HumanBytes(static_cast<uint64_t>(response.retained_bytes()))
            << (response.unfinished() ? ". A change is not carried out yet\n" : "\n");
}

// An error if the uncompacted history still has an old version of these keys.
absl::Status CheckPurged(const Client& client, const RetentionArguments& wanted) {
  const auto range = wanted.prefix ? PrefixOf(wanted.key) : RangeOf(wanted.key);
  datum::config::HistoryRequest request;
  request.set_key(range.key());
  request.set_range_end(range.range_end());
  do {
    ASSIGN_OR_RETURN(const auto page, client.History(request));
    for (const datum::config::Change& change : page.changes()) {
      if (change.mod_revision() <= page.compact_revision()) return absl::OkStatus();
      if (change.version() == 1) continue;
      return absl::FailedPreconditionError(absl::StrCat(
          "the value that ", GoQuoted(change.key()), " had before revision ", change.mod_revision(),
          " is not compacted, so it can still be read. --compact drops it too"));
    }
    request.set_page(page.next());
  } while (!request.page().empty());
  return absl::OkStatus();
}

}  // namespace

int RunRetention(Command* command) {
  const Arguments& arguments = command->arguments;
  const Client& client = *command->client;
  const Verb verb = arguments.verb;
  auto response = Send(client, verb, arguments.retention);
  if (response.ok() && verb != Verb::kRetentionList) response = WaitForEnd(client, *response);
  if (!response.ok()) return Fail(response.status(), kFailed);
  if (verb == Verb::kRetentionPurge && !arguments.retention.compact) {
    const absl::Status purged = CheckPurged(client, arguments.retention);
    if (!purged.ok()) return Fail(purged, kFailed);
  }
  const std::string name = GoQuoted(arguments.retention.key);
  if (arguments.format == OutputFormat::kJson) {
    std::cout << GoJson(*response) << "\n";
  } else if (verb == Verb::kRetentionList) {
    PrintRules(*response, arguments.format);
  } else if (verb == Verb::kRetentionPurge) {
    std::cout << "Old versions of " << name << " purged. Backups still have them\n";
  } else {
    std::cout << "Retention of " << name << (verb == Verb::kRetentionSet ? " set\n" : " removed\n");
  }
  return kDone;
}

}  // namespace client
