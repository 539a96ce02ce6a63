// SPDX-License-Identifier: Apache-2.0
//
// caution.h: warns and asks before one of Datum's own commands does something surprising or
// irreversible (docs/configuration.md#slips). Everything is printed to stderr.
//
// Threads: the main thread.

#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/ctl/arguments.h"

namespace client {

// Warnings for the user. Each names what will be lost, or what looks like a mistake.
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

// Warns if no key has the prefix, or had it in the history. Does not warn if the reads fail.
Surprises IfUnused(const Client& client, const std::string& prefix);
// For a prefix that need not have keys yet, such as that of a rule. Warns only of likely typos: a
// misplaced slash, or an invisible character.
Surprises IfMistyped(const Client& client, const std::string& prefix);

}  // namespace client
