// SPDX-License-Identifier: Apache-2.0
//
// follower.h: copies the log of an archive into the Raft log of a standby, and applies it.
//
// An entry is durable before it is applied. So the revision does not go back after a crash, even if
// the archive is gone.
//
// Threads: one at a time. It is the log thread and the apply thread of the standby.
// Errors:  those of LogReader; OutOfRange at the end of the run; ResourceExhausted on a full disk.

#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/archive/recovery/log_reader.h"
#include "server/archive/standby/standby_directory.h"
#include "server/disk/storage.h"

namespace server::archive {

class Follower {
 public:
  // All must outlive this object.
  Follower(const Config* config, Storage* storage, ObjectStore* store, const StandbyState& state);

  // Takes the next object. False if there is none.
  absl::StatusOr<bool> Step();

  // Says that the objects up to this one must exist.
  void Expect(uint64_t last_link) { reader_.Expect(last_link); }

  // If the archive has lost its end, the primary uploads the same entries again in other objects.
  // So if last() is gone, this goes back to an object whose entries the state has all applied.
  absl::Status Realign(Chain* chain);

  // The last object that was applied. Before the first one, a link made from the backup's manifest.
  const Link& last() const { return last_; }

 private:
  absl::Status Take();

  const Config* const config_;
  Storage* const storage_;
  ObjectStore* const store_;
  Link last_;
  LogReader reader_;
  // The reader is at an object that could not be taken yet.
  bool is_pending_ = false;
};

}  // namespace server::archive
