// SPDX-License-Identifier: Apache-2.0
//
// goodbye.h: keeps the quorum when several voters are told to stop at about the same time, as in a
// StatefulSet that shrinks and restarts a pod at once (docs/design/membership.md).
//
// Threads: Say from the thread that stops the server. Goodbyes of others come on the peers' loop.

#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "base/time.h"
#include "server/members/member_remover.h"
#include "server/members/peer_poll.h"
#include "server/replica/replica.h"

namespace server {

class Goodbye {
 public:
  // All pointers must outlive this object.
  struct Parts {
    // --auto-members. Only these members join again by themselves.
    std::vector<std::string> patterns;
    const State* state;
    const MemberRemover* remover;
    const base::Clock* clock;
    PeerPoll::Parts peers;
  };

  explicit Goodbye(Parts parts);

  // Returns when the quorum does not need this member, or cannot be kept. That takes at most about
  // 15 s, and may remove this member. Requires: the node runs.
  void Say();

 private:
  // A voter in none of the sets is absent for an unknown reason.
  struct Voters {
    std::set<uint64_t> staying;
    std::set<uint64_t> stopping;
    std::set<uint64_t> stopped;
  };

  std::string Hear(uint64_t from);
  bool HasJustHeard(uint64_t from) const;
  Voters TellVoters(const Membership& membership);
  // The fewest members whose removal makes the staying ones a quorum. Empty if none helps.
  std::set<uint64_t> ChooseRemovals(const Membership& membership, const Voters& voters) const;

  const Parts parts_;
  const uint64_t self_;
  std::atomic<bool> stops_ = false;
  mutable std::mutex mutex_;
  std::map<uint64_t, base::TimePoint> heard_at_;  // guarded by mutex_
  PeerPoll poll_;
};

}  // namespace server
