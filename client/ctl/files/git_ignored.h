// SPDX-License-Identifier: Apache-2.0
//
// git_ignored.h: finds the files that git ignores. They are often secrets, or an editor's own.
//
// Threads: any.

#pragma once

#include <string>
#include <vector>

namespace client {

// Returns the `names` in `folder` that git ignores. Returns none outside a working copy, or if git
// ignores the whole folder, as it does with the output of a build.
std::vector<std::string> IgnoredByGit(const std::string& folder, std::vector<std::string> names);

}  // namespace client
