// SPDX-License-Identifier: Apache-2.0

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/age/sealed.h"
#include "base/status.h"
#include "client/ctl/applications/waiting.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/plan.h"
#include "client/ctl/files/folder.h"
#include "client/ctl/files/patterns.h"
#include "client/ctl/secrets/recipients.h"
#include "client/ctl/text.h"

namespace client {
namespace {

absl::Status WarnOfOtherRecipients(const Client& client, const std::string& from, Plan* plan) {
  const auto source_of = [&](const std::string& key) {
    return from + key.substr(plan->prefix().size());
  };
  std::vector<std::string> targets;
  std::vector<std::string> both;
  for (const datum::config::Edit& edit : plan->edits()) {
    if (!age::IsSealed(edit.value())) continue;
    targets.push_back(edit.key());
    both.insert(both.end(), {edit.key(), source_of(edit.key())});
  }
  ASSIGN_OR_RETURN(RecipientsByKey recipients, AskRecipients(client, both));
  std::erase_if(targets, [&](auto& key) { return recipients[key] == recipients[source_of(key)]; });
  if (targets.empty()) return absl::OkStatus();
  plan->Warn("this copies " + Examples(targets, "secret") +
             " to keys with other recipients. --exclude leaves secrets out");
  return absl::OkStatus();
}

Exit RunCopy(Command* command) {
  const PrefixArguments& wanted = command->arguments.keys;
  const Client& client = *command->client;
  const std::string from = FolderPrefix(wanted.source);
  const std::string to = FolderPrefix(wanted.prefix.value_or(""));
  if (from.starts_with(to) || to.starts_with(from)) {
    return Fail(absl::InvalidArgumentError("one of the prefixes contains the other"), kBadUsage);
  }
  RETURN_IF_ERROR(FindClusterInCharge(client, to));
  ASSIGN_OR_RETURN(const auto source, ReadPrefix(client, from, std::nullopt));
  if (source.datums.empty()) return absl::NotFoundError(GoQuoted(from) + " has no keys");
  ASSIGN_OR_RETURN(const auto present, ReadPrefix(client, to, std::nullopt));
  std::set<std::string> names;
  for (const auto& [key, datum] : source.datums) names.insert(key.substr(from.size()));
  for (const auto& [key, datum] : present.datums) {
    if (wanted.prune) names.insert(key.substr(to.size()));
  }
  const Patterns excluded(wanted.excluded);
  const auto has_lease = [](const auto* datum) { return datum != nullptr && datum->lease() != 0; };
  Plan plan(to, &present, /*owns_prefix=*/wanted.prune);
  plan.Exclude([&](const auto& name) { return excluded.MatchAllOf(name); });
  plan.SpareLeases();
  for (const std::string& name : names) {
    const datum::config::Change* const original = source.Find(from + name);
    if (excluded.Match(name)) {
      plan.Skip(to + name, "it is excluded");
    } else if (has_lease(original) || has_lease(present.Find(to + name))) {
      plan.Skip(to + name, "a program holds it by a lease");
    } else if (original == nullptr) {
      plan.Delete(to + name);
    } else {
      plan.Put(to + name, original->value(), 0);
    }
  }
  plan.WarnOfDeletions();
  RETURN_IF_ERROR(WarnOfOtherRecipients(client, from, &plan));
  if (present.datums.empty()) {
    for (std::string& slip : IfMistyped(client, to)) plan.Warn(std::move(slip));
  }
  const std::string title =
      absl::StrCat("Copy of ", GoQuoted(from.substr(0, 200)), " at revision ", source.revision);
  return WriteAndWait(*command, &plan, wanted.message.empty() ? title : wanted.message,
                      Asks::kIfSurprised);
}

}  // namespace

void AddCopy(CLI::App* parent, Arguments* arguments) {
  PrefixArguments* const keys = &arguments->keys;
  CLI::App* const app = AddVerb(parent, "copy", "Writes one prefix onto another. Only for Datum",
                                {RunCopy, kSimpleOrJson | kWritesMuch | kCautious}, arguments);
  app->add_option("source", keys->source, "the prefix to read, such as /staging/")->required();
  AddText(app, "target", &keys->prefix, "the prefix to write, such as /production/")->required();
  app->add_flag("--prune", keys->prune, "delete the keys of the target that the source lacks");
  AddPatterns(app, "--exclude", &keys->excluded, "leave these keys alone");
  AddRolloutFlags(app, keys);
  AddNote(app,
          "Both prefixes get a slash if they have none at their end. Keys with a lease are left "
          "alone.");
  AddExamples(app, {"copy /staging/ /production/ --propose"});
}

}  // namespace client
