// SPDX-License-Identifier: Apache-2.0
//
// snapshot_room.h: makes room on the disk for a snapshot from another member.
//
// The old state stays until the new one is complete, if the disk has room for both. Otherwise the
// member could never catch up, so it gives up the old state first. Its log and its vote stay.
//
// Threads: any.

#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "server/disk/storage.h"

namespace server {

// `first_in_log` is the first index in the sender's log. A sender gives it only when it has checked
// its files, and only then may this member give up its state.
// Errors: ResourceExhausted if `bytes` do not fit; Aborted if they would with `first_in_log`.
// Nothing has changed then.
absl::Status MakeRoomForSnapshot(Storage* storage, uint64_t bytes, raft::Index first_in_log);

}  // namespace server
