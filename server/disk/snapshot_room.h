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

// `may_drop`: the present leader sends the snapshot, so the old state is outdated.
// Errors: ResourceExhausted if `bytes` do not fit. Nothing has changed then.
absl::Status MakeRoomForSnapshot(Storage* storage, uint64_t bytes, uint64_t min_free_bytes,
                                 bool may_drop);

}  // namespace server
