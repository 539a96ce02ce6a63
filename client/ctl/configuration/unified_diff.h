// SPDX-License-Identifier: Apache-2.0
//
// unified_diff.h: the difference of two values, in the format that `patch -p1` reads.
//
// Threads: any.

#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace client {

enum class DiffShows { kAll, kNames, kNothing };

// A side without a value is one on which the key does not exist. If a side is sealed, the result
// shows nothing of either. Requires: the sides differ.
std::string UnifiedDiff(std::string_view name, std::optional<std::string_view> before,
                        std::optional<std::string_view> after, DiffShows shows = DiffShows::kAll);

// Values must not act on the terminal. Line ends and tabs stay.
std::string ForTerminal(const std::string& diff);

}  // namespace client
