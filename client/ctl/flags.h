// SPDX-License-Identifier: Apache-2.0
//
// flags.h: defines the commands and flags of datumctl. Each function adds commands to `app`, which
// fill *arguments.
//
// Threads: one.

#pragma once

#include <set>
#include <string>

#include "CLI/CLI.hpp"
#include "absl/time/time.h"
#include "client/ctl/arguments.h"

namespace client {

CLI::Option* AddDuration(CLI::App* app, const std::string& name, absl::Duration* target,
                         const std::string& help, bool takes_zero = false);

// Adds a paragraph below the flags in the help of a command.
void AddNote(CLI::App* app, const std::string& text);

// Sets arguments->verb if the command line contains `app`.
void Becomes(CLI::App* app, Verb verb, Arguments* arguments);

// Adds a command under `parent`. The global flags can follow it.
CLI::App* AddVerb(CLI::App* parent, const std::string& name, const std::string& help, Verb verb,
                  Arguments* arguments);
// The same for a command that follows the rule of caution.h.
CLI::App* AddCautiousVerb(CLI::App* parent, const std::string& name, const std::string& help,
                          Verb verb, Arguments* arguments);
// Adds a word that other commands follow, such as "lease" in "lease grant".
CLI::App* AddGroup(CLI::App* app, const std::string& name, const std::string& help);

// flags_cluster.cc
void AddEndpointVerbs(CLI::App* app, Arguments* arguments);
void AddMemberVerbs(CLI::App* app, Arguments* arguments);
void AddClusterVerbs(CLI::App* app, Arguments* arguments);
void AddMaintenanceVerbs(CLI::App* app, Arguments* arguments);

// flags_backups.cc
void AddSnapshotVerbs(CLI::App* app, Arguments* arguments);
void AddArchiveVerbs(CLI::App* app, Arguments* arguments);

// flags_watch.cc
void AddWatchFlags(CLI::App* app, WatchArguments* watch);
void AddWatchVerb(CLI::App* app, Arguments* arguments);
void AddLeaseVerbs(CLI::App* app, Arguments* arguments);
void AddSessionVerbs(CLI::App* app, Arguments* arguments);
void AddMirrorVerb(CLI::App* app, Arguments* arguments);

// flags_configuration.cc
// --rev and --at. `verb` says what the command does there, such as "read".
void AddRevisionOrTime(CLI::App* app, const std::string& verb, int64_t* revision,
                       std::optional<Moment>* at);
void AddConfigurationVerbs(CLI::App* app, Arguments* arguments);

// flags_policies.cc
// --message, --propose and --bypass.
void AddReviewFlags(CLI::App* app, PrefixArguments* keys);
void AddPolicyVerbs(CLI::App* app, Arguments* arguments);  // policy and proposal

// flags_users.cc
void AddUserFlags(CLI::App* app, Arguments* arguments);    // --user and --password
void AddAccessVerbs(CLI::App* app, Arguments* arguments);  // auth, user, role and limit
// Drops the passwords from variables that the flags of the line override.
// Errors: InvalidArgument if those flags contradict each other.
absl::Status ChoosePassword(const std::set<std::string>& given_flags, LoginArguments* login);
// The same for --token-file against a user or a token.
absl::Status ChooseTokenFile(const std::set<std::string>& given_flags, Arguments* arguments);

}  // namespace client
