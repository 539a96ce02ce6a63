// SPDX-License-Identifier: Apache-2.0
//
// flag_values.h: pairs the flags of a command line with their values, before CLI11 does.
//
// CLI11 takes any next word for a value, also after "--flag=". So in `-m $EMPTY --dry-run`, the dry
// run would become the message.
//
// Threads: any.

#pragma once

#include <set>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/statusor.h"

namespace client {

struct PairedLine {
  // For CLI11.
  std::vector<std::string> words;
  // See Arguments.
  std::vector<std::string> connection_flags;
  // CLI11 does not tell a flag from its variable.
  std::set<std::string> global_flags;
  // A flag that has taken its value from "--flag= VALUE". Empty if there is none.
  std::string spaced_flag;
  // A message that begins like a flag, but resembles none.
  std::string odd_message;
};

// The long flags of `command` and of its parent commands.
std::vector<std::string> LongFlagsOf(const CLI::App* command);

// "--flag=" has an empty value. But in the commands of etcdctl, earlier releases have accepted
// "--flag= VALUE". With `allows_space` that stays so, unless VALUE is a flag or a command.
// Errors: InvalidArgument if a flag of one of Datum's own commands has another flag as its value.
absl::StatusOr<PairedLine> PairFlagsWithValues(const CLI::App& app,
                                               const std::vector<std::string>& line,
                                               bool allows_space);

}  // namespace client
