// SPDX-License-Identifier: Apache-2.0

#include <filesystem>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/ctl/command.h"
#include "client/ctl/folder.h"
#include "client/ctl/plan.h"
#include "client/ctl/syntax.h"

namespace client {
namespace {

// Names all invalid files, so that one run is enough to mend them.
absl::Status CheckFiles(const std::string& folder, const Files& files) {
  std::string problems;
  for (const auto& [name, content] : files) {
    const absl::Status checked = CheckSyntax(std::filesystem::path(folder) / name, content);
    if (!checked.ok()) absl::StrAppend(&problems, checked.message(), "\n");
  }
  if (problems.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(problems + "Nothing was written. --no-check skips this check");
}

}  // namespace

int RunApply(Command* command) {
  const PrefixArguments& wanted = command->arguments.keys;
  const std::string prefix = FolderPrefix(wanted.prefix.value_or(""));
  const std::string folder = wanted.folder.value_or("");
  if (prefix.empty() && wanted.prune) return RefuseEmptyPrefix();
  absl::StatusOr<Files> files = ReadFolder(folder);
  if (!files.ok()) return Fail(files.status(), kFailed);
  // A checkout that has failed must not empty the prefix.
  if (files->empty() && wanted.prune) {
    return Fail(absl::InvalidArgumentError(absl::StrCat(
                    folder, " has no files. To delete all keys, use `datumctl del --prefix`")),
                kFailed);
  }
  const absl::Status checked = wanted.no_check ? absl::OkStatus() : CheckFiles(folder, *files);
  if (!checked.ok()) return Fail(checked, kFailed);
  const auto present = ReadPrefix(*command->client, prefix, std::nullopt, [&](const auto& datum) {
    return wanted.prune || files->contains(datum.key().substr(prefix.size()));
  });
  if (!present.ok()) return Fail(present.status(), kFailed);
  Plan plan(prefix, &*present, /*owns_prefix=*/wanted.prune);
  for (const auto& [key, datum] : present->datums) {
    if (files->contains(key.substr(prefix.size()))) continue;
    // An export has left out such a key, so its missing file means nothing.
    const std::string_view why = WhyNoFile(key, prefix, [&](const std::string& other) {
      return present->datums.contains(other) && files->contains(other.substr(prefix.size()));
    });
    why.empty() ? plan.Delete(key) : plan.Skip(key, "it cannot be a file: " + std::string(why));
  }
  for (auto& [name, content] : *files) {
    const datum::config::Change* const now = present->Find(prefix + name);
    const int64_t lease = now == nullptr ? 0 : now->lease();
    plan.Put(prefix + name, std::move(content), lease,
             lease == 0 ? "" : absl::StrCat("it keeps lease ", absl::Hex(lease)));
  }
  return plan.Run(*command, wanted.message, /*asks=*/false);
}

}  // namespace client
