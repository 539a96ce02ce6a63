// SPDX-License-Identifier: Apache-2.0
//
// completion.h: completes commands and flags in a shell. The scripts ask datumctl itself, so they
// never become outdated.
//
// Threads: any.

#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace CLI {
class App;
}

namespace client {

// The first argument with which a script runs datumctl.
inline constexpr std::string_view kCompleteWord = "__complete";

// The candidates for the last of `words`, one on each line. If there is none, the shell offers
// files.
std::string Complete(const CLI::App& app, const std::vector<std::string>& words);

}  // namespace client
