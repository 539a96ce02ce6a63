// SPDX-License-Identifier: Apache-2.0
//
// leadership.h: the data that a node has only while it is the leader. It is created again for each
// term that the node wins.

#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "base/time.h"
#include "raft/core/message.h"
#include "raft/core/progress.h"
#include "raft/core/read_queue.h"
#include "raft/core/types.h"

namespace raft {

struct Leadership {
  base::TimePoint heartbeat_due;
  // The time at which the leader next checks that it hears a quorum.
  base::TimePoint quorum_due;
  // See Core::unrivalled_until.
  base::TimePoint unrivalled_until = base::TimePoint::min();
  // One for every other member.
  std::map<NodeId, Progress> progress;
  ReadQueue reads;
  // The size of the entries of this term that are not committed yet.
  size_t uncommitted_bytes = 0;
  base::TimePoint commit_moved_at;

  // Publishes that wait while the leader is overloaded, oldest first, and their size.
  struct Waiting {
    NodeId origin;
    Proposal proposal;

    size_t bytes() const { return sizeof(Waiting) + proposal.command.size(); }
  };
  std::deque<Waiting> waiting;
  size_t waiting_bytes = 0;

  // The target of a leadership transfer, and when the transfer is given up.
  struct Transfer {
    NodeId to;
    base::TimePoint deadline;
    bool sent = false;
  };
  std::optional<Transfer> transfer;
  // The leader begins no transfer by itself before this time, unless its state is lost.
  base::TimePoint hand_over_due = base::TimePoint::min();

  // The digests that members have reported, by index, and the newest one on which a quorum agrees.
  std::map<Index, std::map<NodeId, uint64_t>> member_digests;
  StateDigest agreed_digest;
};

}  // namespace raft
