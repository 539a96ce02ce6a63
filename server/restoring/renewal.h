// SPDX-License-Identifier: Apache-2.0
//
// renewal.h: the one entry of this folder for the start of a member.
//
// Threads: one, which it may block for long.

#pragma once

#include "absl/status/status.h"
#include "server/restoring/cluster_restore.h"

namespace server {

// Completes an interrupted swap, carries out a new --restore-id, and sets outdated data aside.
// Errors: those of RestoreCluster.
absl::Status RenewDataDirectory(const RestoreContext& context);

}  // namespace server
