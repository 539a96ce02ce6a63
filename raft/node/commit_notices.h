// SPDX-License-Identifier: Apache-2.0
//
// commit_notices.h: lets a new commit index travel with the next entries.
//
// A commit notice is an AppendEntries that only tells a peer a new commit index. If a client sends
// one write after the other, the next entries follow at once, and the notice only slows them down.
// So a notice is held back for kDelay if entries followed the previous one within that time. It is
// never held if the peer needs it to answer a write or a linearizable read.
//
// The price: watches and serializable reads on a follower see the last write of a series later, by
// up to 2 ms, because timers round up.
//
// To Raft, this is a network that delays or loses a message. So it cannot affect safety.
// Threads: the raft thread.

#pragma once

#include <map>
#include <optional>
#include <vector>

#include "base/time.h"
#include "raft/core/message.h"

namespace raft {

class CommitNotices {
 public:
  static constexpr base::Duration kDelay = std::chrono::milliseconds(1);

  // Returns the messages to send now: `envelopes` without the notices that can wait, and with the
  // earlier notices that can wait no longer. The messages to a peer keep their order.
  std::vector<Envelope> Filter(base::TimePoint now, std::vector<Envelope> envelopes);
  // Filter must be called at this time.
  base::TimePoint next_due() const;

 private:
  struct Peer {
    // The last commit index that was sent, and the one that the peer waits for.
    Index told;
    Index awaited;
    // kDelay after the last notice. Holding another notice does not postpone it.
    base::TimePoint due = base::TimePoint::min();
    bool entries_follow = false;
    std::optional<Envelope> held;

    void Take(base::TimePoint now, Envelope envelope, std::vector<Envelope>* sent);
    void Release(std::vector<Envelope>* sent);
  };

  std::map<NodeId, Peer> peers_;
};

}  // namespace raft
