// SPDX-License-Identifier: Apache-2.0

#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/status.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/commands.h"
#include "client/ctl/json.h"
#include "client/ctl/table.h"
#include "client/ctl/text.h"
#include "common/when.h"

namespace client {
namespace {

enum class RetentionJob { kSet, kRemove, kPurge, kList };

struct RetentionArguments {
  // The prefix of a rule, or what to purge.
  std::string key;
  int64_t versions = 0;
  absl::Duration age;
  bool prefix = false;
  bool compact = false;
};

using datum::config::Change;
using datum::config::RetentionResponse;
using datum::config::RetentionRule;

constexpr absl::Duration kPatience = absl::Minutes(10);

absl::Status CompactAll(const Client& client) {
  ASSIGN_OR_RETURN(const RetentionResponse now, client.RetentionList());
  const absl::Status compacted = client.Compact(now.header().revision()).status();
  // Another client has compacted that far.
  return absl::IsOutOfRange(compacted) ? absl::OkStatus() : compacted;
}

absl::StatusOr<RetentionResponse> Send(const Client& client, RetentionJob verb,
                                       const RetentionArguments& wanted) {
  if (verb == RetentionJob::kRemove) return client.RetentionRemove(wanted.key);
  if (verb == RetentionJob::kPurge) {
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

std::string SizeOf(const RetentionResponse& response) {
  return HumanBytes(static_cast<uint64_t>(response.retained_bytes()));
}

void PrintRules(const RetentionResponse& response, OutputFormat format) {
  Rows rows;
  for (const datum::config::RetentionRule& rule : response.rules()) {
    rows.push_back({GoQuoted(rule.prefix()),
                    rule.versions() == 0 ? "-" : absl::StrCat(rule.versions()),
                    rule.age_seconds() == 0 ? "-" : common::FormatAge(rule.age_seconds())});
  }
  PrintList(format, response, {"PREFIX", "VERSIONS", "AGE"}, rows);
  std::cerr << "Retained history: " << SizeOf(response)
            << (response.unfinished() ? ". A change is not carried out yet\n" : "\n");
}

// The rule that the keys with this prefix follow. Null if there is none.
const RetentionRule* RuleFor(const std::string& prefix, const RetentionResponse& rules) {
  const RetentionRule* longest = nullptr;
  for (const RetentionRule& rule : rules.rules()) {
    if (prefix.starts_with(rule.prefix())) longest = &rule;
  }
  return longest;
}

std::vector<std::string> FlagsOfRule(const RetentionRule& rule) {
  std::vector<std::string> flags;
  if (rule.versions() > 0) flags.push_back(absl::StrCat("--versions=", rule.versions()));
  if (rule.age_seconds() > 0) flags.push_back("--age=" + common::FormatAge(rule.age_seconds()));
  return flags;
}

// True if the change can drop versions that `old` retains now.
bool MayDrop(RetentionJob verb, const RetentionArguments& wanted, const RetentionRule* old) {
  if (verb == RetentionJob::kRemove) return old->prefix() == wanted.key;
  const int64_t age = absl::ToInt64Seconds(wanted.age);
  return wanted.versions < old->versions() || age < old->age_seconds() ||
         (age > 0 && old->age_seconds() == 0);
}

Surprises SurprisesOfRule(const Client& client, RetentionJob verb, const RetentionArguments& wanted,
                          const RetentionRule* old) {
  const bool sets = verb == RetentionJob::kSet;
  Surprises surprises = sets ? IfMistyped(client, wanted.key) : Surprises();
  if (sets && old == nullptr && (wanted.key.empty() || wanted.key == "/")) {
    surprises.emplace_back("this stores each change of the store a second time, also of locks");
  }
  if (old != nullptr && MayDrop(verb, wanted, old)) {
    surprises.push_back(absl::StrCat("this can drop history of ", GoQuoted(wanted.key),
                                     " for good: it ", sets ? "replaces" : "removes",
                                     " the rule with ", absl::StrJoin(FlagsOfRule(*old), " ")));
  }
  return surprises;
}

Surprises SurprisesOfPurge(const RetentionArguments& wanted) {
  Surprises surprises = {absl::StrCat("this drops the old versions of ",
                                      wanted.prefix ? "all keys that begin with " : "",
                                      GoQuoted(wanted.key), " for good")};
  if (wanted.compact) {
    surprises.emplace_back("--compact ends the history of all keys without a retention rule");
  }
  return surprises;
}

// The printed command brings back the rule, but no version that was dropped.
void PrintUndoOfRule(const Arguments& arguments, const std::string& prefix,
                     const RetentionRule* old) {
  const bool existed = old != nullptr && old->prefix() == prefix;
  std::vector<std::string> flags = existed ? FlagsOfRule(*old) : std::vector<std::string>();
  flags.emplace_back("--yes");
  PrintUndo(arguments, existed ? "retention set" : "retention remove", prefix, flags);
}

// Visits the changes of the keys to purge, newest first, until `visit` returns false.
absl::Status ForEachChange(const Client& client, const RetentionArguments& wanted,
                           absl::FunctionRef<bool(const Change&, int64_t compact_revision)> visit) {
  const auto range = wanted.prefix ? PrefixOf(wanted.key) : RangeOf(wanted.key);
  datum::config::HistoryRequest request;
  request.set_key(range.key());
  request.set_range_end(range.range_end());
  do {
    ASSIGN_OR_RETURN(const auto page, client.History(request));
    for (const Change& change : page.changes()) {
      if (!visit(change, page.compact_revision())) return absl::OkStatus();
    }
    request.set_page(page.next());
  } while (!request.page().empty());
  return absl::OkStatus();
}

// A purge must not seem to succeed if the name is mistyped, or an old value can still be read.
absl::Status CheckPurge(const Client& client, const RetentionArguments& wanted) {
  absl::Status checked = absl::NotFoundError(GoQuoted(wanted.key) + " has no history to purge");
  RETURN_IF_ERROR(
      ForEachChange(client, wanted, [&](const Change& change, int64_t compact_revision) {
        checked = absl::OkStatus();
        if (wanted.compact || change.mod_revision() <= compact_revision) return false;
        if (change.version() == 1) return true;
        checked = absl::FailedPreconditionError(absl::StrCat(
            "nothing was purged: the value that ", GoQuoted(change.key()), " had before revision ",
            change.mod_revision(), " is not compacted, so it could still be read. Add --compact"));
        return false;
      }));
  return checked;
}

Exit RunRetention(Command* command, const RetentionArguments& wanted, RetentionJob verb) {
  const Arguments& arguments = command->arguments;
  const Client& client = *command->client;
  const bool purges = verb == RetentionJob::kPurge;
  if (purges && wanted.key.empty()) return RefuseEmptyPrefix();
  auto response = client.RetentionList();
  RETURN_IF_ERROR(response.status());
  const std::string size_before = SizeOf(*response);
  RETURN_IF_ERROR(purges ? CheckPurge(client, wanted) : absl::OkStatus());
  if (verb != RetentionJob::kList) {
    const RetentionResponse before = *response;
    const RetentionRule* const old = RuleFor(wanted.key, before);
    RETURN_IF_ERROR(Confirm(
        arguments, purges ? SurprisesOfPurge(wanted) : SurprisesOfRule(client, verb, wanted, old),
        Asks::kIfSurprised));
    response = Send(client, verb, wanted);
    if (response.ok() && !purges) PrintUndoOfRule(arguments, wanted.key, old);
    if (response.ok()) response = WaitForEnd(client, *response);
    RETURN_IF_ERROR(response.status());
  }
  if (arguments.format == OutputFormat::kJson) {
    std::cout << GoJson(*response) << "\n";
  } else if (verb == RetentionJob::kList) {
    PrintRules(*response, arguments.format);
  } else {
    const char* const done = purges ? "purged. Current values and older backups are unchanged"
                             : verb == RetentionJob::kSet ? "set"
                                                          : "removed";
    std::cout << (purges ? "Old versions of " : "Retention of ") << GoQuoted(wanted.key) << " "
              << done << "\nRetained history: " << SizeOf(*response) << ", before: " << size_before
              << "\n";
  }
  return kDone;
}

}  // namespace

void AddRetention(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<RetentionArguments>();
  CLI::App* group = AddGroup(parent, "retention", "Keeps history past compactions. Only for Datum");
  CLI::App* set = AddVerb(group, "set", "Adds a rule, or replaces the one with this prefix",
                          {With(RunRetention, wanted, RetentionJob::kSet), kCautious}, arguments);
  set->add_option("prefix", wanted->key, "the prefix of the keys")->required();
  set->add_option("--versions", wanted->versions, "keep so many newest values of each key")
      ->check(CheckAboveZero, "POSITIVE");
  AddAge(set, "--age", &wanted->age, "keep a value so long after it was replaced, such as 30d");
  AddNote(set,
          "With both flags, a version stays while either one keeps it. A deleted key loses all\n"
          "versions after --age. A key follows the rule with the longest prefix.");
  CLI::App* remove =
      AddVerb(group, "remove", "Removes a rule, and the history that only it keeps",
              {With(RunRetention, wanted, RetentionJob::kRemove), kCautious}, arguments);
  remove->add_option("prefix", wanted->key, "the prefix of the rule")->required();
  AddVerb(group, "list", "Lists the rules",
          {With(RunRetention, wanted, RetentionJob::kList), kNoFields}, arguments);
  CLI::App* purge =
      AddVerb(group, "purge", "Drops the old versions of a key, such as a leaked secret",
              {With(RunRetention, wanted, RetentionJob::kPurge), kCautious}, arguments);
  purge->add_option("key", wanted->key, "the key")->required();
  purge->add_flag("--prefix", wanted->prefix, "all keys with this prefix");
  purge->add_flag("--compact", wanted->compact,
                  "first compact the whole store, because only compacted versions can be dropped");
  AddExamples(set, {"retention set /shop/ --versions 20 --age 30d"});
}

}  // namespace client
