// SPDX-License-Identifier: Apache-2.0
//
// shrink.h: --remove-unlisted-members, which runs before the members that must leave are stopped.
//
// Threads: one.

#pragma once

#include <functional>

#include "absl/status/status.h"
#include "server/config/config.h"

namespace server {

// Removes the members that --initial-cluster does not list. Fails if the flags do not fit the
// cluster, or if members remain that the quorum needs. It also fails if no member answers, unless
// that could block an install or a repair.
// Errors: FailedPrecondition; Cancelled.
absl::Status ShrinkCluster(const Config& config, const std::function<bool()>& stop_asked);

}  // namespace server
