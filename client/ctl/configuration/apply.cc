// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/applications/waiting.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/plan.h"
#include "client/ctl/files/folder.h"
#include "client/ctl/files/git_ignored.h"
#include "client/ctl/files/syntax.h"
#include "client/ctl/text.h"
#include "re2/re2.h"

namespace client {
namespace {

constexpr char kFolderNote[] =
    "The key of a file is the prefix, a slash if the prefix has none at its end, and the file's\n"
    "path in the folder. Folders named .git are left out, and so is what a file .datumignore\n"
    "names. Patterns are as in .gitignore.";

// Names all invalid files, so that one run is enough to mend them.
absl::Status CheckFiles(const std::string& folder, const Files& files, const Patterns& unchecked) {
  std::string problems;
  for (const auto& [name, content] : files) {
    if (unchecked.Match(name)) continue;
    const auto [problem, is_fatal] = CheckSyntax(std::filesystem::path(folder) / name, content);
    if (is_fatal) absl::StrAppend(&problems, problem, "\n");
    // This asks no question and stops no strict run, because such a file has always applied.
    if (!is_fatal && !problem.empty())
      std::cerr << "Warning: " << base::Printable(problem) << ". A policy would refuse the file\n";
  }
  if (problems.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(problems +
                                    "Nothing was written. --no-check skips this check, and "
                                    "--no-check-for skips it for some files");
}

// Warns of an --exclude that includes the folder's name or a comma, and so misses its files. Other
// patterns may fit nothing, as ".env" does in a clean checkout.
void WarnOfPatterns(const std::string& folder, const std::vector<std::string>& patterns,
                    const Files& files, Plan* plan) {
  const auto normal = [](const std::filesystem::path& path) {
    return path.lexically_normal().string();
  };
  const std::string start = normal(folder + "/");
  for (const std::string& pattern : patterns) {
    const std::string path = normal(pattern);
    const std::vector<std::string> parts =
        absl::StrSplit(path.substr(path.starts_with(start) ? start.size() : 0), ',');
    const Patterns meant(parts);
    const bool is_odd = path.starts_with(start) || path.contains(',');
    const auto is_meant = [&](const auto& file) { return meant.Match(file.first); };
    if (pattern.empty() || (is_odd && std::ranges::any_of(files, is_meant))) {
      plan->Warn("--exclude " + GoQuoted(pattern) +
                 " misses its files. Give one path within the folder");
    }
  }
}

void PlanFiles(const std::string& folder, Files files, const std::string& prefix,
               const KeysAtMoment& present, Plan* plan) {
  const auto is_blank = [](const std::string& text) {
    return absl::StripAsciiWhitespace(text).empty();
  };
  static const RE2 kIdentity("AGE-SECRET-KEY-1[0-9A-Z]{58}");
  std::vector<std::string> written;
  std::vector<std::string> emptied;
  std::vector<std::string> identities;
  for (auto& [name, content] : files) {
    const datum::config::Change* const now = present.Find(prefix + name);
    if (now == nullptr || now->value() != content) {
      written.push_back(name);
      if (RE2::PartialMatch(content, kIdentity)) identities.push_back(name);
    }
    if (now != nullptr && !is_blank(now->value()) && is_blank(content)) {
      emptied.push_back(now->key());
    }
    const int64_t lease = now == nullptr ? 0 : now->lease();
    plan->Put(prefix + name, std::move(content), lease,
              lease == 0 ? "" : absl::StrCat("it keeps lease ", absl::Hex(lease)));
  }
  if (!emptied.empty()) plan->Warn("this empties " + Examples(emptied));
  if (!identities.empty()) {
    plan->Warn("this uploads " + Examples(identities, "identity file") +
               ", so each reader could open the secrets");
  }
  if (const auto ignored = IgnoredByGit(folder, std::move(written)); !ignored.empty()) {
    plan->Warn("this uploads " + Examples(ignored, "file") +
               " that git ignores. --exclude or a file .datumignore leaves them out");
  }
}

Exit RunApply(Command* command) {
  const PrefixArguments& wanted = command->arguments.keys;
  const std::string prefix = FolderPrefix(wanted.prefix.value_or(""));
  const std::string folder = wanted.folder.value_or("");
  if (prefix.empty() && wanted.prune) return RefuseEmptyPrefix();
  ASSIGN_OR_RETURN(Folder read, ReadFolder(folder, wanted.excluded));
  Files* const files = &read.files;
  // A checkout that has failed must not empty the prefix.
  if (files->empty() && wanted.prune) {
    return absl::InvalidArgumentError(
        absl::StrCat(folder, " has no files. To delete all keys, use `datumctl del --prefix`"));
  }
  RETURN_IF_ERROR(wanted.no_check ? absl::OkStatus()
                                  : CheckFiles(folder, *files, Patterns(wanted.unchecked)));
  RETURN_IF_ERROR(FindClusterInCharge(*command->client, prefix));
  const auto present = ReadPrefix(*command->client, prefix, std::nullopt, [&](const auto& datum) {
    return wanted.prune || files->contains(datum.key().substr(prefix.size()));
  });
  RETURN_IF_ERROR(present.status());
  Plan plan(prefix, &*present, /*owns_prefix=*/wanted.prune);
  plan.Exclude([&](const auto& name) { return read.ExcludesAllOf(name); });
  for (const auto& [key, datum] : present->datums) {
    if (files->contains(key.substr(prefix.size()))) continue;
    if (read.Excludes(key.substr(prefix.size()))) {
      plan.Skip(key, "it is excluded");
      continue;
    }
    // An export has left out such a key, so its missing file means nothing.
    const std::string_view why = WhyNoFile(key, prefix, [&](const std::string& other) {
      return present->datums.contains(other) && files->contains(other.substr(prefix.size()));
    });
    why.empty() ? plan.Delete(key) : plan.Skip(key, "it cannot be a file: " + std::string(why));
  }
  if (files->empty()) plan.Warn(GoQuoted(folder) + " has no files");
  WarnOfPatterns(folder, wanted.excluded, *files, &plan);
  plan.WarnOfDeletions();
  if (present->datums.empty()) {
    for (std::string& slip : IfMistyped(*command->client, prefix)) plan.Warn(std::move(slip));
  }
  // A script's "/$APP" becomes "/" if the variable is not set.
  if (prefix.size() <= 1 && (present->datums.empty() || !plan.Keys(Plan::kDeleted).empty())) {
    plan.Warn("the prefix " + GoQuoted(prefix) + " is the top of the store");
  }
  PlanFiles(folder, std::move(*files), prefix, *present, &plan);
  return WriteAndWait(*command, &plan, wanted.message, Asks::kIfSurprised);
}

}  // namespace

void AddApply(CLI::App* parent, Arguments* arguments) {
  PrefixArguments* const keys = &arguments->keys;
  CLI::App* const app =
      AddVerb(parent, "apply", "Writes the files of a folder as one revision. Only for Datum",
              {RunApply, kSimpleOrJson | kWritesMuch | kCautious}, arguments);
  AddText(app, "folder", &keys->folder, "the folder with the files")->required();
  AddText(app, "--prefix", &keys->prefix, "the prefix of the keys")->required();
  app->add_flag("--prune", keys->prune, "delete the keys of the prefix that have no file");
  app->add_flag("--no-check", keys->no_check, "do not check the syntax of any file");
  AddPatterns(app, "--no-check-for", &keys->unchecked, "do not check the syntax of these files");
  AddPatterns(app, "--exclude", &keys->excluded, "leave these files and their keys alone");
  AddRolloutFlags(app, keys);
  AddNote(app, kFolderNote);
  AddExamples(app, {"apply ./config --prefix /shop/ --dry-run",
                    "apply ./config --prefix /shop/ --prune --wait -m 'a larger pool'",
                    "apply ./config --prefix /shop/ --rollout 1,25% --bake 2m"});
}

}  // namespace client
