// SPDX-License-Identifier: Apache-2.0
//
// sim_node_disk.cc: the faults of a member's simulated disk.

#include <limits>
#include <string>
#include <string_view>
#include <utility>

#include "tests/simulation/sim_node.h"

namespace simulation {

void SimNode::RefuseOne(base::DiskOperation refused) {
  files_.set_on_operation([this, refused](base::DiskOperation operation, const std::string&) {
    if (operation != refused) return absl::OkStatus();
    files_.set_on_operation(nullptr);
    return absl::InternalError("EIO");
  });
}

void SimNode::FillDisk(uint64_t bytes_left) {
  files_.set_quota_bytes(files_.used_bytes() + bytes_left);
}

void SimNode::EmptyDisk() {
  files_.set_quota_bytes(std::numeric_limits<uint64_t>::max());
  ReportRoom(raft::DiskRoom::kEnough);
}

void SimNode::ReportRoom(raft::DiskRoom room) {
  if (std::exchange(room_, room) != room) Report(raft::DiskChecked{room});
}

void SimNode::RotLog(base::Random* random) {
  const auto flips = files_.FlipBits(kLogDirectory, random->Chance(0.5) ? 0.01 : 0.2, random);
  if (flips.empty()) return;
  for (const auto& flip : flips) {
    // A higher version of a segment means a newer Datum, and the member waits for its operator.
    if (flip.offset / 4 == 2) files_.Corrupt(flip.path, 8, std::string_view("\2\0\0\0", 4));
  }
  damaged_ = log_rotted_ = true;
  around_.checker->OnLost(id_, boot_, durable_);
  Tell(std::to_string(flips.size()) + " bits of its log rot, the first in " + flips[0].path +
       " at " + std::to_string(flips[0].offset));
}

// Damages one of the two copies of the promises. The other copy stays intact until a start has
// repaired the damaged one, so nothing is lost.
void SimNode::RotPromises(base::Random* random) {
  if (!rotted_promises_) rotted_promises_ = random->Below(2);
  const std::string other = kPromisesDirectories[1 - *rotted_promises_];
  if (!files_.Open(other + "/records", false).ok()) return;
  const char* const directory = kPromisesDirectories[*rotted_promises_];
  if (!files_.FlipBits(directory, 1, random).empty()) {
    Tell(std::string("its promises rot in ") + directory);
  }
}

void SimNode::RotState(base::Random* random) {
  if (states_.empty() || !states_.rbegin()->second->DamageRecord(random->Below(20))) return;
  damaged_ = true;
  Tell("a record of its state rots");
}

// Makes the state differ from that of the other members. With the default digest interval, only
// the digests of idle members show that before the run ends.
void SimNode::FalsifyState() {
  if (!running_) return;
  stray_.wanted = damaged_ = true;
}

}  // namespace simulation
