// SPDX-License-Identifier: Apache-2.0
//
// disk_room.cc: members whose disk is full.
//
// One full disk must not stop a cluster. So the leader tells each member whether the others are a
// quorum with room. If they are, a member with a full disk steps back: it ignores entries, as if
// they were lost, but still votes. If they are not, it goes on, and the server refuses puts.

#include "base/canary.h"
#include "raft/core/core.h"

namespace raft {

// Requires: this node leads.
bool Core::CanSpare(NodeId member) const {
  if (base::Planted("full-disk-never-spared")) return false;
  return configuration().IsQuorum([&](NodeId node) {
    if (node == member || SyncTimeOf(node) >= 2 * kSyncMax) return false;
    if (node == options_.self) return room_ == DiskRoom::kEnough;
    const Progress& peer = leading_->progress.at(node);
    const bool is_heard =
        peer.last_heard > now_ - election_timeout() || base::Planted("full-disk-always-spared");
    return is_heard && peer.room == DiskRoom::kEnough;
  });
}

bool Core::IsSpared() const {
  if (is_leader()) return CanSpare(options_.self);
  return leader_spares_this_ || configuration().IsLearner(options_.self);
}

bool Core::AvoidsLeadership() const {
  return options_.avoids_leadership || room_ != DiskRoom::kEnough;
}

}  // namespace raft
