// SPDX-License-Identifier: Apache-2.0
//
// caution.h: the one rule of Datum's own commands for what is surprising or cannot be undone
// (docs/configuration.md#slips). All of it prints to stderr.
//
// Threads: the main thread.

#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/ctl/arguments.h"

namespace client {

// Each says what goes, or what is odd.
using Surprises = std::vector<std::string>;

enum class Asks { kNever, kIfSurprised, kAlways };

bool WillAsk(const Arguments& arguments, const Surprises& surprises, Asks asks);

// Prints the surprises as warnings, and returns OK if the command may go on. A command that changes
// nothing never asks, but --strict still makes it fail.
absl::Status Confirm(const Arguments& arguments, const Surprises& surprises, Asks asks,
                     const std::string& question = "Go on?");

// Prints a line for a shell, with the flags of this connection. `verb` is like "limit set".
void PrintUndo(const Arguments& arguments, const std::string& verb, const std::string& operand,
               std::vector<std::string> flags);

// For example: 7 keys ("a", "b", "c" and 4 more). `noun` is singular.
std::string Examples(const std::vector<std::string>& names, const std::string& noun = "key");

// Empty if a key has the prefix, or had it in the history. Also if the user may not know.
Surprises IfUnused(const Client& client, const std::string& prefix);
// For what may come before its keys, such as a rule. Only a misplaced slash is a surprise there.
Surprises IfMistyped(const Client& client, const std::string& prefix);

}  // namespace client
