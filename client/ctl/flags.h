// SPDX-License-Identifier: Apache-2.0
//
// flags.h: the flags that several files of datumctl share.
//
// Threads: one.

#pragma once

#include <set>
#include <string>

#include "CLI/CLI.hpp"
#include "absl/time/time.h"
#include "client/ctl/arguments.h"

namespace client {

// operations/flags_backups.cc
void AddRecipientsFile(CLI::App* verb, std::string* path);
void AddIdentityFile(CLI::App* verb, std::string* path);
void AddRestoreFlags(CLI::App* restore, SnapshotArguments* snapshot);

// flags_watch.cc
void AddWatchFlags(CLI::App* app, WatchArguments* watch);

// flags_users.cc
void AddUserFlags(CLI::App* app, Arguments* arguments);    // --user and --password
// Drops the passwords from variables that the flags of the line override.
// Errors: InvalidArgument if those flags contradict each other.
absl::Status ChoosePassword(const std::set<std::string>& given_flags, LoginArguments* login);
// The same for --token-file against a user or a token.
absl::Status ChooseTokenFile(const std::set<std::string>& given_flags, Arguments* arguments);

}  // namespace client
