// SPDX-License-Identifier: Apache-2.0

#include <filesystem>
#include <iostream>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/past.h"
#include "client/ctl/configuration/unified_diff.h"
#include "client/ctl/files/folder.h"
#include "client/ctl/secrets/recipients.h"
#include "client/ctl/text.h"

namespace client {
namespace {

constexpr int kDiffers = 3;

// The files as if they were applied with --prune.
absl::StatusOr<KeysAtMoment> KeysOfFolder(const PrefixArguments& wanted, const std::string& prefix,
                                          const KeysAtMoment& stored) {
  ASSIGN_OR_RETURN(Folder folder, ReadFolder(wanted.folder.value_or(""), wanted.excluded));
  Files& files = folder.files;
  KeysAtMoment keys;
  for (auto& [name, content] : files) keys.datums[prefix + name].set_value(std::move(content));
  const auto stays = [&](const std::string& key) {
    return stored.datums.contains(key) && files.contains(key.substr(prefix.size()));
  };
  for (const auto& [key, datum] : stored.datums) {
    if (!WhyNoFile(key, prefix, stays).empty() || folder.Excludes(key.substr(prefix.size()))) {
      keys.datums[key] = datum;
    }
  }
  return keys;
}

std::optional<std::string_view> ValueOf(const KeysAtMoment& keys, const std::string& key) {
  const datum::config::Change* const datum = keys.Find(key);
  return datum == nullptr ? std::nullopt : std::optional<std::string_view>(datum->value());
}

std::vector<std::string> ChangedKeys(const KeysAtMoment& before, const KeysAtMoment& after) {
  std::set<std::string> keys;
  for (const KeysAtMoment* side : {&before, &after}) {
    for (const auto& [key, datum] : side->datums) {
      if (ValueOf(before, key) != ValueOf(after, key) && !before.unknown_keys.contains(key) &&
          !after.unknown_keys.contains(key))
        keys.insert(key);
    }
  }
  return {keys.begin(), keys.end()};
}

// Prints keys without their first `hidden_bytes`. Returns true if there is a difference.
absl::StatusOr<bool> Print(const Command& command, const KeysAtMoment& before,
                           const KeysAtMoment& after, size_t hidden_bytes) {
  const bool is_json = command.arguments.format == OutputFormat::kJson;
  const std::vector<std::string> keys = ChangedKeys(before, after);
  // A plain file may stand where a secret belongs. A standby does not answer this.
  const absl::StatusOr<RecipientsByKey> asked = AskRecipients(*command.client, keys);
  if (!IsReadOnlyRefusal(asked.status())) RETURN_IF_ERROR(asked.status());
  const RecipientsByKey secrets = asked.value_or(RecipientsByKey());
  const DiffShows usual = command.arguments.keys.masks ? DiffShows::kNames : DiffShows::kAll;
  std::vector<std::string> changes;
  for (const std::string& key : keys) {
    const auto [old_value, new_value] = std::pair(ValueOf(before, key), ValueOf(after, key));
    const std::string diff = UnifiedDiff(key.substr(hidden_bytes), old_value, new_value,
                                         secrets.contains(key) ? DiffShows::kNothing : usual);
    const char* const action = !old_value ? "create" : !new_value ? "delete" : "update";
    if (!is_json) std::cout << (OutputIsTerminal() ? ForTerminal(diff) : diff);
    changes.push_back(!is_json
                          ? ""
                          : absl::StrCat(R"({"key":")", absl::Base64Escape(key), R"(","action":")",
                                         action, R"(","diff":)", GoJsonString(diff), "}"));
  }
  if (is_json) {
    std::cout << R"({"from":)" << before.revision << R"(,"to":)" << after.revision
              << R"(,"changes":[)" << absl::StrJoin(changes, ",") << "]}\n";
  }
  return !changes.empty();
}

absl::Status CheckPrefixIsMeant(const Command& command, const std::string& prefix,
                                bool has_folder) {
  const Surprises surprises = (has_folder ? IfMistyped : IfUnused)(*command.client, prefix);
  std::error_code error;
  if (!surprises.empty() && !has_folder && std::filesystem::is_directory(prefix, error)) {
    return absl::NotFoundError(surprises.front() + ". To compare that folder, add --prefix");
  }
  return Confirm(command.arguments, surprises, Asks::kNever);
}

Exit RunDiff(Command* command) {
  const PrefixArguments& wanted = command->arguments.keys;
  const bool has_folder = wanted.folder.has_value() && wanted.prefix.has_value();
  const bool has_moments = wanted.from.has_value() && (wanted.folder || wanted.prefix);
  if (has_folder ? wanted.to.has_value() : !has_moments) {
    return Fail(absl::InvalidArgumentError("write `diff PREFIX --from WHEN [--to WHEN]`, or "
                                           "`diff FOLDER --prefix PREFIX [--from WHEN]`"),
                kBadUsage);
  }
  if (!has_folder && !wanted.excluded.empty()) {
    return Fail(absl::InvalidArgumentError("--exclude needs a folder and --prefix"), kBadUsage);
  }
  const std::string given = wanted.prefix.value_or(wanted.folder.value_or(""));
  const std::string prefix = has_folder ? FolderPrefix(given) : given;
  RETURN_IF_ERROR(PreferClusterInCharge(*command->client, prefix));
  ASSIGN_OR_RETURN(const auto before, ReadPrefix(*command->client, prefix, wanted.from));
  ASSIGN_OR_RETURN(const auto after, has_folder ? KeysOfFolder(wanted, prefix, before)
                                                : ReadPrefix(*command->client, prefix, wanted.to));
  if (before.datums.empty()) {
    RETURN_IF_ERROR(CheckPrefixIsMeant(*command, prefix, has_folder));
  }
  ASSIGN_OR_RETURN(const bool differs,
                   Print(*command, before, after, has_folder ? prefix.size() : 0));
  absl::Status complete = before.CheckComplete();
  complete.Update(after.CheckComplete());
  RETURN_IF_ERROR(complete);
  return differs && wanted.exit_code ? kDiffers : kDone;
}

}  // namespace

void AddDiff(CLI::App* parent, Arguments* arguments) {
  PrefixArguments* const keys = &arguments->keys;
  CLI::App* const app =
      AddVerb(parent, "diff", "Compares a prefix with its past or a folder. Only for Datum",
              {RunDiff, kSimpleOrJson | kCautious}, arguments);
  AddText(app, "folder", &keys->folder, "a folder. Without --prefix, this is the prefix");
  AddText(app, "--prefix", &keys->prefix, "the prefix of the keys");
  AddWhen(app, "--from,--at", &keys->from, "the old side (with a folder, default: now)");
  AddWhen(app, "--to", &keys->to, "the new side (default: the folder, or now)");
  AddPatterns(app, "--exclude", &keys->excluded, "leave these files and their keys out");
  app->add_flag("--exit-code", keys->exit_code, "exit with 3 if there is a difference");
  AddMask(app, keys);
  AddExamples(app, {"diff /shop/ --from '1h ago'", "diff ./config --prefix /shop/"});
}

}  // namespace client
