// SPDX-License-Identifier: Apache-2.0
//
// disk_room.cc: members whose disk is full.
//
// One full disk must not stop a cluster. So the leader tells each member whether the others are a
// quorum with room. If they are, a member with a full disk steps back: it ignores entries, as if
// they were lost, but still votes. If they are not, it goes on, and the server refuses puts.
// But a member that has missed much stays back until it has room.

#include "base/canary.h"
#include "raft/core/core.h"

namespace raft {
namespace {

// A voter counts for this many election timeouts after its last answer. So its restart raises no
// alarm, and brings no backlog of entries onto a full disk.
constexpr int kAbsenceTimeouts = 10;
// A member with a full disk accepts at most this many bytes of missed entries. More would use up
// the disk and end the process.
constexpr uint64_t kBacklogBytesMax = 8 << 20;

}  // namespace

// True if a quorum without `member` is reachable and has disk space. Requires: this node leads.
bool Core::CanSpare(NodeId member) const {
  if (base::Planted("full-disk-never-spared")) return false;
  return configuration().IsQuorum([&](NodeId node) {
    if (node == member || SyncTimeOf(node) >= 2 * kSyncMax) return false;
    if (node == options_.self) return room_ == DiskRoom::kEnough;
    const Progress& peer = leading_->progress.at(node);
    const bool is_heard = peer.last_heard > now_ - kAbsenceTimeouts * election_timeout() ||
                          base::Planted("full-disk-counts-the-dead");
    return is_heard && peer.room == DiskRoom::kEnough;
  });
}

bool Core::IsSpared() const {
  if (is_leader()) return CanSpare(options_.self);
  return leader_spares_this_ || configuration().IsLearner(options_.self) ||
         backlog_bytes_ > kBacklogBytesMax;
}

void Core::OnDiskChecked(DiskRoom room) {
  room_ = room;
  if (room != DiskRoom::kFull) backlog_bytes_ = 0;
}

void Core::CountBacklog(const AppendEntries& append) {
  if (room_ != DiskRoom::kFull || steps_back()) return;
  for (const EntryRef& entry : append.entries) {
    if (log_.last().index < entry->index && entry->index <= append.leader_commit)
      backlog_bytes_ += entry->command.size();
  }
}

bool Core::HasSteppedBack(NodeId peer) const {
  return progress().at(peer).room == DiskRoom::kFull &&
         (CanSpare(peer) || configuration().IsLearner(peer));
}

bool Core::AvoidsLeadership() const {
  return options_.avoids_leadership || room_ != DiskRoom::kEnough;
}

}  // namespace raft
