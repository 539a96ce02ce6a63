// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/command_line/flag_values.h"

#include <algorithm>
#include <map>
#include <optional>

#include "absl/strings/str_cat.h"
#include "base/did_you_mean.h"

namespace client {
namespace {

// Null unless the word is a flag of the command, or of one above it.
const CLI::Option* FindFlag(const CLI::App* command, const std::string& word) {
  for (; command != nullptr && word.starts_with('-'); command = command->get_parent()) {
    const CLI::Option* const flag = command->get_option_no_throw(word.substr(0, word.find('=')));
    if (flag != nullptr) return flag;
  }
  return nullptr;
}

// In "-ym", only the last flag can take the next word.
const CLI::Option* FindLastFlag(const CLI::App* command, std::string word) {
  while (word.size() > 2 && word[1] != '-') {
    const CLI::Option* const first = FindFlag(command, word.substr(0, 2));
    if (first == nullptr || first->get_items_expected_min() > 0) break;
    word.erase(1, 1);
  }
  return FindFlag(command, word);
}

const CLI::App* CommandAfter(const CLI::App* command, const std::string& word) {
  const auto named =
      command->get_subcommands([&](const CLI::App* each) { return each->check_name(word); });
  return named.empty() ? command : named.front();
}

bool IsPlainWord(const CLI::App* command, const std::string& word) {
  return word != "--" && FindLastFlag(command, word) == nullptr &&
         CommandAfter(command, word) == command;
}

bool HasFlagBelow(const CLI::App* command, const std::string& word) {
  return std::ranges::any_of(command->get_subcommands({}), [&](const CLI::App* below) {
    return FindFlag(below, word) != nullptr || HasFlagBelow(below, word);
  });
}

// etcd's tools also take the flags of a command before its name.
std::vector<std::string> WithFlagsBehindCommand(const CLI::App& app,
                                                const std::vector<std::string>& line) {
  std::vector<std::string> words;
  std::vector<std::string> early;
  const CLI::App* command = &app;
  auto word = line.begin();
  for (; word != line.end() && !command->get_subcommands({}).empty(); ++word) {
    const CLI::Option* const flag = FindLastFlag(command, *word);
    const bool is_early = flag == nullptr && HasFlagBelow(command, *word);
    const bool may_take_next = word->find('=') == std::string::npos && word + 1 != line.end();
    const bool takes_next =
        may_take_next &&
        (is_early ? !word[1].starts_with('-') && CommandAfter(command, word[1]) == command
                  : flag != nullptr && flag->get_items_expected_min() > 0 &&
                        (word->size() == 2 || (*word)[1] == '-'));
    std::vector<std::string>& to = is_early ? early : words;
    to.push_back(*word);
    command = CommandAfter(command, *word);
    if (takes_next) to.push_back(*++word);
  }
  if (!command->get_subcommands({}).empty()) return line;
  words.insert(words.end(), early.begin(), early.end());
  words.insert(words.end(), word, line.end());
  return words;
}

bool IsTruthValue(const std::string& text) {
  bool truth = false;
  return CLI::detail::lexical_cast(text, truth);
}

// Commands take a prefix as `--prefix P`, as a key with the switch --prefix, or as an argument.
// This turns the other spellings into that of the command. All of them would be errors otherwise.
std::vector<std::string> WithPrefixAsDeclared(const CLI::App& app, std::vector<std::string> line) {
  const CLI::App* command = &app;
  std::vector<size_t> plain;
  std::optional<size_t> at;
  for (size_t i = 0; i < line.size() && line[i] != "--"; ++i) {
    const std::string& word = line[i];
    if (word == "--prefix" || word.starts_with("--prefix=")) at = i;
    if (const CLI::Option* const flag = FindLastFlag(command, word)) {
      const bool takes_next = flag->get_items_expected_min() > 0 && word.find('=') == word.npos &&
                              (word.size() == 2 || word[1] == '-');
      const bool is_bare =
          at == i && i + 1 < line.size() && FindFlag(command, line[i + 1]) != nullptr;
      i += takes_next && !is_bare ? 1 : 0;
    } else if (CommandAfter(command, word) != command) {
      command = CommandAfter(command, word);
    } else if (!word.starts_with('-')) {
      plain.push_back(i);
    }
  }
  const auto count_arguments = [&](bool only_required) {
    return command
        ->get_options([&](const CLI::Option* one) {
          return one->get_positional() && (one->get_required() || !only_required);
        })
        .size();
  };
  const CLI::Option* const flag = command->get_option_no_throw("--prefix");
  const bool takes_value = flag != nullptr && flag->get_items_expected_min() > 0;
  if (!at) {
    // `export /shop/ out` and `apply config/*` must stay errors.
    if (takes_value && plain.size() == count_arguments(false) + 1) {
      std::string& last = line[plain.back()];
      if (last.starts_with('/') && last.ends_with('/') && !line[plain.front()].starts_with('/'))
        last.insert(0, "--prefix=");
    }
    return line;
  }
  const bool has_value = line[*at] != "--prefix";
  const std::string value = has_value ? line[*at].substr(line[*at].find('=') + 1) : "";
  if (takes_value) {
    const bool is_bare =
        !has_value && (*at + 1 == line.size() || (FindFlag(command, line[*at + 1]) != nullptr &&
                                                  FindFlag(command, "--yes") != nullptr));
    if (is_bare && plain.size() > count_arguments(true) && plain.back() + 1 == *at)
      std::swap(line[*at - 1], line[*at]);
  } else if (flag != nullptr) {
    if (value.empty() || IsTruthValue(value)) return line;
    line[*at] = value;
    line.insert(line.begin() + static_cast<ptrdiff_t>(*at), "--prefix");
  } else if (command->get_option_no_throw("prefix") != nullptr) {
    // `--prefix $EMPTY` must not come to mean all keys.
    if (!value.empty()) line[*at] = value;
    if (!has_value && !plain.empty()) line.erase(line.begin() + static_cast<ptrdiff_t>(*at));
  }
  return line;
}

std::vector<std::string> ConnectionFlags(const std::multimap<std::string, std::string>& global) {
  std::vector<std::string> flags;
  for (const auto& [name, value] : global) {
    if (name == "--user" && !value.empty()) {
      flags.push_back("--user=" + value.substr(0, value.find(':')));
    } else if (name == "--endpoints" || name == "--cacert" || name == "--cert" || name == "--key" ||
               name == "--password-file" || name == "--token-file" ||
               name.starts_with("--insecure-")) {
      if (!value.empty()) flags.push_back(absl::StrCat(name, "=", value));
    }
  }
  return flags;
}

}  // namespace

std::vector<std::string> LongFlagsOf(const CLI::App* command) {
  std::vector<std::string> names;
  for (; command != nullptr; command = command->get_parent()) {
    for (const CLI::Option* option : command->get_options()) {
      for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
    }
  }
  return names;
}

absl::StatusOr<PairedLine> PairFlagsWithValues(const CLI::App& app,
                                               const std::vector<std::string>& given,
                                               bool allows_space) {
  const std::vector<std::string> line =
      WithPrefixAsDeclared(app, WithFlagsBehindCommand(app, given));
  PairedLine paired;
  std::multimap<std::string, std::string> global;
  absl::Status slip;
  // put and del are etcdctl's commands, unless they write a plan.
  bool has_plan = false;
  const CLI::App* command = &app;
  auto word = line.begin();
  for (; word != line.end() && *word != "--"; ++word) {
    paired.words.push_back(*word);
    const CLI::Option* const flag = FindLastFlag(command, *word);
    if (flag == nullptr) {
      command = CommandAfter(command, *word);
      continue;
    }
    const std::string name = flag->get_name();
    has_plan |=
        name == "--message" || name == "--propose" || name == "--rollout" || name == "--bypass";
    const size_t equals = word->find('=');
    std::string value = equals == std::string::npos ? "true" : word->substr(equals + 1);
    const bool takes_value = flag->get_items_expected_min() > 0;
    if (takes_value && value.empty()) {
      if (allows_space && word + 1 != line.end() && IsPlainWord(command, word[1])) {
        paired.spaced_flag = name;
        value = *++word;
      }
      paired.words.back() = name;
      paired.words.push_back(value);
    } else if (takes_value && equals == std::string::npos && word + 1 != line.end()) {
      value = paired.words.emplace_back(*++word);
      // A misspelled flag is no message either. But a password may look like one.
      const bool looks_like_flag = name == "--message" && value.size() > 2 &&
                                   value.starts_with("--") && !value.contains(' ');
      if (looks_like_flag && value.find_first_not_of('-') != value.npos) paired.odd_message = value;
      if ((looks_like_flag &&
           !base::MostSimilar(value.substr(0, value.find('=')), LongFlagsOf(command)).empty()) ||
          FindFlag(command, value) != nullptr) {
        slip.Update(absl::InvalidArgumentError(
            absl::StrCat(name, " has no value: a flag follows it. If that is the value, write ",
                         name, "=VALUE")));
      }
    }
    if (flag == FindFlag(&app, name)) global.emplace(name, value);
  }
  paired.words.insert(paired.words.end(), word, line.end());
  for (const auto& [name, value] : global) paired.global_flags.insert(name);
  paired.connection_flags = ConnectionFlags(global);
  // Only Datum's own commands have this flag.
  if (FindFlag(command, "--yes") == nullptr && !has_plan) return paired;
  if (!paired.spaced_flag.empty()) return PairFlagsWithValues(app, line, /*allows_space=*/false);
  if (!slip.ok()) return slip;
  return paired;
}

}  // namespace client
