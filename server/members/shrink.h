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

// Fails if there are unlisted members, and either its flags do not fit their cluster, or the quorum
// needs them. Fails also if nobody answers, unless that could block an install or a repair.
// Errors: FailedPrecondition; Cancelled.
absl::Status ShrinkCluster(const Config& config, const std::function<bool()>& stop_asked);

}  // namespace server
