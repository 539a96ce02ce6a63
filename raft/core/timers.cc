// SPDX-License-Identifier: Apache-2.0
//
// timers.cc: timeouts that follow the measured round trips and syncs. The options are their floor.
// No rule of safety depends on them.

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/canary.h"
#include "raft/core/core.h"

namespace raft {

base::Duration Core::election_timeout() const {
  if (base::Planted("slow-timers-fixed")) return options_.election_timeout;
  return std::max(options_.election_timeout, 4 * round_trip_);
}

// The successor needs up to two syncs for the last entries, and then two for its own vote. It gets
// twice that for each.
base::Duration Core::transfer_timeout() const {
  if (!leading_) return election_timeout();
  const auto successor =
      progress().find(leading_->transfer ? leading_->transfer->to : BestSuccessor(true));
  if (successor == progress().end()) return election_timeout();
  // Publishes wait meanwhile, so a stalled successor gets no more time than a quorum would need.
  base::Duration sync = std::min(successor->second.sync, kSyncMax);
  const auto is_faster = [&](NodeId node) { return 2 * SyncTimeOf(node) < sync; };
  while (sync > options_.heartbeat_interval && configuration().IsQuorum(is_faster)) sync /= 2;
  return election_timeout() + 4 * sync;
}

base::Duration Core::RandomElectionTimeout() {
  return election_timeout() + RandomUpTo(election_timeout());
}

base::Duration Core::RandomUpTo(base::Duration limit) {
  return base::Duration(
      static_cast<int64_t>(random_.Between(0, static_cast<uint64_t>(limit.count()))));
}

// The time until this node starts the next election, if it does not win the current one. After the
// connection to the leader broke, this time is short: the other members may notice the loss a
// moment later, and refuse until then. But another candidate must have time to ask for votes.
base::Duration Core::NextTryIn() {
  if (quick_tries_ == 0) return RandomElectionTimeout();
  --quick_tries_;
  return options_.heartbeat_interval / 2 + RandomUpTo(options_.heartbeat_interval) +
         2 * round_trip_ + std::min(2 * last_sync_, election_timeout());
}

// 0 if the answer is that of an older release.
base::Duration Core::RoundTripSince(base::TimePoint asked_at) const {
  if (asked_at == base::TimePoint() || asked_at > now_) return {};
  return now_ - asked_at;
}

void Core::AdoptRoundTrip(base::Duration measured) {
  if (measured > base::Duration::zero()) round_trip_ = std::min(measured, kRoundTripMax);
}

// A far minority does not slow the others down.
void Core::MeasureQuorum(const std::map<NodeId, Progress>& peers) {
  std::vector<base::Duration> trips = {base::Duration::zero()};
  for (const auto& [peer, known] : peers) {
    if (configuration().IsVoter(peer) && known.round_trip > base::Duration::zero() &&
        known.last_heard > now_ - election_timeout())
      trips.push_back(known.round_trip);
  }
  std::ranges::sort(trips);
  const size_t quorum = configuration().quorum_size();
  if (trips.size() >= quorum) AdoptRoundTrip(trips[quorum - 1]);
}

base::Duration Core::SyncTimeOf(NodeId node) const {
  if (node != options_.self) return progress().at(node).sync;
  return std::max(last_sync_, now_ - oldest_write_at().value_or(now_));
}

// On equal disks, one write can take four syncs while another takes one.
bool Core::IsMuchSlower(base::Duration sync, base::Duration other) const {
  return sync >= election_timeout() && sync / 8 >= other;
}

}  // namespace raft
