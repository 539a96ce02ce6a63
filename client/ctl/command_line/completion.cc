// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/command_line/completion.h"

#include <iostream>
#include <set>

#include "CLI/CLI.hpp"
#include "client/ctl/command_line/flag_values.h"
#include "client/ctl/commands.h"

namespace client {
namespace {

constexpr std::string_view kBash = R"script(_datumctl() {
  mapfile -t COMPREPLY < <("$1" __complete "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F _datumctl datumctl
)script";

constexpr std::string_view kZsh = R"script(_datumctl() {
  local -a found
  found=(${(f)"$(${words[1]} __complete "${(@)words[2,CURRENT]}" 2>/dev/null)"})
  if (( ${#found} )); then compadd -a found; else _files; fi
}
compdef _datumctl datumctl
)script";

constexpr std::string_view kFish = R"script(function __datumctl
  set -l words (commandline -opc)
  set -l current (commandline -ct)
  $words[1] __complete $words[2..] "$current" 2>/dev/null
end
complete -c datumctl -n '__datumctl | string length -q' -f -a '(__datumctl)'
)script";

std::vector<const CLI::App*> CommandsOf(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App* /*command*/) { return true; });
}

}  // namespace

std::string Complete(const CLI::App& app, const std::vector<std::string>& words) {
  const CLI::App* command = &app;
  for (size_t i = 0; i + 1 < words.size(); ++i) {
    for (const CLI::App* inner : CommandsOf(*command)) {
      if (inner->check_name(words[i])) command = inner;
    }
  }
  const std::string begun = words.empty() ? "" : words.back();
  std::set<std::string> names;
  for (const CLI::App* inner : CommandsOf(*command)) names.insert(inner->get_name());
  if (begun.starts_with('-'))
    std::ranges::copy(LongFlagsOf(command), std::inserter(names, names.end()));
  std::string lines;
  for (const std::string& name : names) {
    if (name.starts_with(begun)) lines.append(name).append("\n");
  }
  return lines;
}

void AddCompletion(CLI::App* parent, Arguments* arguments) {
  const auto shell = std::make_shared<std::string>();
  const auto run = [shell](Command* /*command*/) {
    std::cout << (*shell == "bash" ? kBash : *shell == "zsh" ? kZsh : kFish);
    return kDone;
  };
  CLI::App* completion =
      AddVerb(parent, "completion", "Prints a script for the Tab key", {run, kOffline}, arguments);
  completion->add_option("shell", *shell, "the shell")
      ->check(CLI::IsMember({"bash", "zsh", "fish"}))
      ->required();
  AddNote(completion,
          "For bash and zsh: source <(datumctl completion bash)\n"
          "For fish: datumctl completion fish | source");
}

}  // namespace client
