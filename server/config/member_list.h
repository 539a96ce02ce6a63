// SPDX-License-Identifier: Apache-2.0
//
// member_list.h: reads --initial-cluster and --auto-members.
//
// Errors: InvalidArgument; the text names the flag.

#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/config/config.h"

namespace server {

using UrlsByName = std::map<std::string, std::vector<std::string>>;

// `joins`: the text may have members without a name, which are left out.
absl::StatusOr<UrlsByName> ParseInitialCluster(const std::string& text, bool joins);

// The members of --initial-cluster.
absl::StatusOr<UrlsByName> ListedIn(const Config& config);

// True if there are URLs, and each matches a pattern. `*` matches no dot, so a pattern cannot be
// stretched to another domain.
bool MatchesPatterns(const std::vector<std::string>& patterns,
                     const std::vector<std::string>& urls);

absl::Status CheckAutoMembers(const Config& config);

}  // namespace server
