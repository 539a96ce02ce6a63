// SPDX-License-Identifier: Apache-2.0
//
// own_trail.h: keeps the trail of a running member (store/ancestry/trail.h), which identifies its
// committed entries. The trail stays when the state is lost or behind the log.
//
// Threads: the const functions from any, and they never wait for a disk. Follow from the apply
// thread. Save from one.

#pragma once

#include <cstdint>
#include <mutex>
#include <optional>

#include "raft/core/types.h"
#include "server/disk/storage.h"
#include "store/ancestry/trail.h"

namespace server {

inline raft::LogPosition EndOf(const store::Trail& trail) {
  return {raft::Term(trail.term()), raft::Index(trail.index())};
}

class OwnTrail {
 public:
  // `storage` must outlive this object, and still have the start of its node.
  explicit OwnTrail(const Storage* storage);

  // The trail with only its newest terms, as other members get it.
  store::Trail Get() const;
  // Compares with all terms of the state. A trail that ends before those may have forked too.
  bool MayHaveForkedFrom(const store::Trail& theirs) const;
  // The state has reached `applied`. Returns true if that is in a new term.
  bool Follow(raft::LogPosition applied, int64_t revision);
  // The next call repeats a write that has failed.
  void Save();
  // Saves the trail at the cluster's first write. Otherwise, after a crash, a start could take this
  // cluster for one without keys, and make it yield. Call it after Follow, before the write is
  // acknowledged. Threads: the apply thread.
  void SaveIfFirstWrite(int64_t revision);

 private:
  const Storage& storage_;
  mutable std::mutex mutex_;
  store::Trail trail_;
  // The trail with all terms, as the state has it. It may be behind `trail_`.
  store::Trail whole_;
  bool has_seen_write_ = false;
  // Guards the file and the next two.
  std::mutex file_mutex_;
  bool file_is_blank_ = false;
  std::optional<uint64_t> saved_index_;
};

}  // namespace server
