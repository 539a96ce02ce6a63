// SPDX-License-Identifier: Apache-2.0

#include <filesystem>
#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/past.h"
#include "client/ctl/files/folder.h"
#include "client/ctl/progress.h"
#include "client/ctl/text.h"

namespace client {
namespace {

absl::Status ConfirmExport(const Command& command, const std::string& prefix,
                           const KeysAtMoment& keys) {
  if (keys.datums.empty()) {
    Surprises surprises = IfUnused(*command.client, prefix);
    if (surprises.empty()) {
      surprises = {absl::StrCat(GoQuoted(prefix), " has no keys at revision ", keys.revision)};
    }
    return Confirm(command.arguments, surprises, Asks::kNever);
  }
  std::vector<std::string> replaced;
  for (const auto& [key, datum] : keys.datums) {
    const std::string name = key.substr(prefix.size());
    const std::string path = command.arguments.keys.folder.value_or("") + "/" + name;
    std::error_code error;
    if (WhyNoFileName(name).empty() && std::filesystem::is_regular_file(path, error) &&
        !FileHas(path, datum.value())) {
      replaced.push_back(name);
    }
  }
  if (replaced.empty()) return absl::OkStatus();
  // Scripts of release 0.2 expect no question, also at a terminal.
  return Confirm(command.arguments,
                 {"this replaces the content of " + Examples(replaced, "file") + " for good"},
                 Asks::kNever);
}

Exit RunExport(Command* command) {
  const PrefixArguments& wanted = command->arguments.keys;
  const std::string prefix = FolderPrefix(wanted.prefix.value_or(""));
  // All is read first, so that a failed read leaves no folder with half of a revision.
  RETURN_IF_ERROR(PreferClusterInCharge(*command->client, prefix));
  ASSIGN_OR_RETURN(const auto keys, ReadPrefix(*command->client, prefix, wanted.from));
  RETURN_IF_ERROR(ConfirmExport(*command, prefix, keys));
  ASSIGN_OR_RETURN(const auto folder, FolderWriter::Open(wanted.folder.value_or("")));
  std::vector<std::string> skipped;
  {
    LateProgress progress("Wrote", keys.datums.size(), "files");
    for (const auto& [key, datum] : keys.datums) {
      const absl::Status written = folder->Write(key.substr(prefix.size()), datum.value());
      progress.Add(1);
      if (written.ok()) continue;
      const std::string reason(written.message());
      std::cerr << "Not exported: " << GoQuoted(key) << ": " << base::Printable(reason) << "\n";
      skipped.push_back(absl::StrCat(R"({"key":")", absl::Base64Escape(key), R"(","reason":)",
                                     GoJsonString(reason), "}"));
    }
  }
  const size_t files = keys.datums.size() - skipped.size();
  if (command->arguments.format == OutputFormat::kJson) {
    std::cout << R"({"revision":)" << keys.revision << R"(,"files":)" << files << R"(,"skipped":[)"
              << absl::StrJoin(skipped, ",") << "]}\n";
  } else {
    std::cout << "Exported " << files << (files == 1 ? " file" : " files") << " at revision "
              << keys.revision << "\n";
  }
  RETURN_IF_ERROR(keys.CheckComplete());
  return skipped.empty() ? kDone : kFailed;
}

}  // namespace

void AddExport(CLI::App* parent, Arguments* arguments) {
  PrefixArguments* const keys = &arguments->keys;
  CLI::App* const app =
      AddVerb(parent, "export", "Writes the keys of a prefix as files. Only for Datum",
              {RunExport, kSimpleOrJson | kCautious}, arguments);
  AddText(app, "folder", &keys->folder, "the folder for the files")->required();
  AddText(app, "--prefix", &keys->prefix, "the prefix of the keys")->required();
  AddWhen(app, "--at", &keys->from, "export the keys as they were then");
  AddNote(app,
          "Replaces files with the same names, and leaves all others. Keys that cannot be file\n"
          "names are reported, and the exit code is 1.");
  AddExamples(app, {"export ./config --prefix /shop/"});
}

}  // namespace client
