// SPDX-License-Identifier: Apache-2.0
//
// declaration.h: the parts with which a command declares its handler, flags and examples.
//
// Threads: one.

#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "client/ctl/command.h"

namespace client {

// Adds a command under `parent`. The global flags can follow it. If the line has the command,
// `arguments` gets the handler before any flag is read.
CLI::App* AddVerb(CLI::App* parent, const std::string& name, const std::string& help,
                  const Handler& handler, Arguments* arguments);
// Adds a word that other commands follow, such as "lease" in "lease grant".
CLI::App* AddGroup(CLI::App* app, const std::string& name, const std::string& help);

// Returns a function like AddVerb, for commands that all begin with the required word `what`.
inline auto VerbsOfOne(CLI::App* group, const char* what, std::string* word, const char* its_help,
                       Arguments* arguments) {
  return [=](const std::string& name, const std::string& help, const Handler& handler) {
    CLI::App* const added = AddVerb(group, name, help, handler, arguments);
    added->add_option(what, *word, its_help)->required();
    return added;
  };
}

// For a handler with flags of its own, which fill `wanted`.
template <typename Run, typename Wanted, typename... More>
auto With(Run run, const std::shared_ptr<Wanted>& wanted, More... more) {
  return [=](Command* command) { return run(command, *wanted, more...); };
}

// Adds a paragraph below the flags in the help of a command.
void AddNote(CLI::App* app, const std::string& text);
// Each example is a command line without "datumctl". Add a group's commands before its examples, or
// the commands inherit the examples.
void AddExamples(CLI::App* app, const std::vector<std::string>& lines);

CLI::Option* AddDuration(CLI::App* app, const std::string& name, absl::Duration* target,
                         const std::string& help, bool takes_zero = false);
CLI::Option* AddAge(CLI::App* app, const std::string& name, absl::Duration* age,
                    const std::string& help);
CLI::Option* AddWhen(CLI::App* app, const std::string& names, std::optional<Moment>* when,
                     const std::string& help);
// --rev and --at. `verb` says what the command does there, such as "read".
void AddRevisionOrTime(CLI::App* app, const std::string& verb, int64_t* revision,
                       std::optional<Moment>* at);
CLI::Option* AddText(CLI::App* app, const std::string& name, std::optional<std::string>* text,
                     const std::string& help);
void AddGiven(CLI::App* app, const char* name, std::string* text, bool* given, const char* help);
void AddPatterns(CLI::App* app, const std::string& name, std::vector<std::string>* patterns,
                 const std::string& help);
void AddMask(CLI::App* app, PrefixArguments* keys);
void AddPaging(CLI::App* app, const std::string& what, int* limit, std::string* page);
void AddNacosLogin(CLI::App* app, std::string* user, std::string* ca_file);
// AddReviewFlags adds --message, --propose, --rollout and --bypass. AddWriteFlags also adds
// --dry-run, and AddRolloutFlags adds --dry-run and --wait.
void AddReviewFlags(CLI::App* app, PrefixArguments* keys);
void AddWriteFlags(CLI::App* app, PrefixArguments* keys);
void AddRolloutFlags(CLI::App* app, PrefixArguments* keys);
// These add only the flags of a wait, or of a rollout's stages.
void AddWaitFlags(CLI::App* app, PrefixArguments* keys);
CLI::Option* AddStages(CLI::App* app, datum::policy::Strategy* strategy, const std::string& help);

// For CLI::Option::check and transform.
std::string CheckShortText(const std::string& text);
std::string CheckNotBlank(const std::string& text);
std::string CheckAboveZero(const std::string& text);
std::string SizeInBytes(const std::string& text);
std::string InSeconds(const std::string& text);

}  // namespace client
