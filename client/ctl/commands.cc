// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/commands.h"

#include <algorithm>
#include <iostream>
#include <ranges>
#include <utility>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace client {
namespace {

// CLI11 lists the flags after "Needs:" and "Excludes:" in the order of their addresses in memory.
class SortedFlags : public CLI::Formatter {
 public:
  std::string make_option_opts(const CLI::Option* option) const override {
    std::vector<std::string> words = absl::StrSplit(CLI::Formatter::make_option_opts(option), ' ');
    const auto are_flags = [](const std::string& a, const std::string& b) {
      return a.starts_with('-') && b.starts_with('-');
    };
    for (const auto flags : words | std::views::chunk_by(are_flags)) std::ranges::sort(flags);
    return absl::StrJoin(words, " ");
  }
};

// Puts the commands before the global flags. They stay one section, for scripts that read it.
class Overview final : public SortedFlags {
 public:
  std::string make_help(const CLI::App* app, std::string name,
                        CLI::AppFormatMode mode) const override {
    std::string text = make_description(app) + make_usage(app, name) + "\nSubcommands:\n";
    std::string group;
    for (const CLI::App* command : app->get_subcommands({})) {
      if (std::exchange(group, command->get_group()) != command->get_group())
        text += " " + group + ":\n";
      text += make_subcommand(command);
    }
    return text + make_groups(app, mode) + "\n" + app->get_footer() + "\n";
  }
};

int RunHelp(Command* /*command*/, std::vector<std::string> words) {
  std::vector<std::string> line = {"__complete"};
  for (const std::string& word : words) {
    line.push_back(word);
    if (!ParseCommandLine(line).out.starts_with(word + "\n"))
      return Fail(absl::InvalidArgumentError("unknown command " + word), kBadUsage);
  }
  words.emplace_back("--help");
  const ParsedLine parsed = ParseCommandLine(words);
  std::cout << parsed.out;
  std::cerr << parsed.error;
  return parsed.exit_code;
}

void AddHelp(CLI::App* parent, Arguments* arguments) {
  const auto words = std::make_shared<std::vector<std::string>>();
  AddVerb(parent, "help", "Explains a command", {With(RunHelp, words), kOffline}, arguments)
      ->add_option("command", *words, "the command, such as: member add");
  AddVerb(parent, "version", "Prints the versions of datumctl and of etcd's API. So does --version",
          {kPlain, kOffline, Verb::kVersion}, arguments);
}

}  // namespace

void AddCommands(CLI::App* parent, Arguments* arguments) {
  parent->formatter(std::make_shared<SortedFlags>());  // each command inherits it
  const auto add = [&](const char* group, std::initializer_list<Declaration*> declarations) {
    for (Declaration* declare : declarations) declare(parent, arguments);
    for (CLI::App* command : parent->get_subcommands({})) {
      if (command->get_group() == parent->get_group()) command->group(group);
    }
  };
  add("Keys", {AddKeyVerbs, AddList, AddEdit, AddWatchVerb, AddSearch});
  add("Configuration", {AddApply, AddExport, AddDiff, AddCopy, AddHistory, AddRollback,
                        AddRetention, AddSync, AddApplications});
  add("Secrets", {AddSecretVerbs});
  add("Checks and reviews", {AddPolicy, AddProposal, AddRollout});
  add("Leases and locks", {AddLeaseVerbs, AddSessionVerbs});
  add("Cluster", {AddEndpointVerbs, AddMemberVerbs, AddCluster, AddMaintenanceVerbs});
  add("Backups", {AddSnapshotVerbs, AddInspect, AddArchive, AddSwitch});
  add("Users", {AddSignOn, AddAccessVerbs});
  add("Other systems", {AddMirrorVerb, AddNacos});
  add("This program", {AddCompletion, AddHelp});
  parent->formatter(std::make_shared<Overview>());
  AddExamples(parent, {"put /shop/greeting hello", "ls /shop/", "apply ./config --prefix /shop/",
                       "help rollback"});
}

}  // namespace client
