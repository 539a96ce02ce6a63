// SPDX-License-Identifier: Apache-2.0
//
// flag_values.h: pairs the flags of a command line with their values, before CLI11 does.
//
// CLI11 takes any next word for a value, also after "--flag=". So in `-m $EMPTY --dry-run`, the dry
// run would become the message.
//
// Threads: any.

#pragma once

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
};

// The commands of etcdctl stay as they are.
// Errors: InvalidArgument if a flag of one of Datum's own commands has another flag as its value.
absl::StatusOr<PairedLine> PairFlagsWithValues(const CLI::App& app,
                                               const std::vector<std::string>& line);

}  // namespace client
