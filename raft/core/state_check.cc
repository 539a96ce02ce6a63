// SPDX-License-Identifier: Apache-2.0
//
// state_check.cc: finds members with a wrong or lost state. The state is a function of the log, so
// all members must have the same one. A member whose state differs from a quorum's, or is
// unreadable, serves no requests and gets a snapshot from the leader.

#include <algorithm>

#include "base/canary.h"
#include "glog/logging.h"
#include "raft/core/core.h"

namespace raft {
namespace {

// The number of indexes for which digests are kept. Members reach the same index at different
// times.
constexpr size_t kDigestsMax = 64;
// A state is idle after this many heartbeat intervals without an applied entry. By then its last
// regular digest has been reported, which is the only kind that older releases have.
constexpr int kIdleHeartbeats = 2;

}  // namespace

void Core::OnStateLost() {
  if (state_lost_) return;
  state_lost_ = true;
  digests_.clear();
  applying_.clear();
  applying_bytes_ = 0;
  Trace("has lost its state");
  if (is_leader()) OnTransferLeadership(kNobody);
}

void Core::RecordDigest(StateDigest digest) {
  if (digest.index <= (digests_.empty() ? Index{} : digests_.back().index)) return;
  digests_.push_back(digest);
  if (digests_.size() > kDigestsMax) digests_.pop_front();
  NoteDigest(options_.self, digest);
  // The other members may have agreed on this index already.
  if (is_leader()) CompareWithAgreed(leading_->agreed_digest);
}

// A store for configuration may need months to reach the next multiple of kDigestInterval. But when
// writes pause, all members stop at the same index, so they can compare their states there.
void Core::RecordDigestIfIdle() {
  if (base::Planted("idle-digests-not-compared")) return;
  if (state_lost_ || applied_digest_.index != last_applied_) return;
  if (now_ < applied_at_ + kIdleHeartbeats * options_.heartbeat_interval) return;
  RecordDigest(applied_digest_);
}

// Leader: records the digest that `node` reported.
void Core::NoteDigest(NodeId node, StateDigest digest) {
  if (!is_leader() || !configuration().IsVoter(node) ||
      digest.index <= leading_->agreed_digest.index) {
    return;
  }
  leading_->member_digests[digest.index][node] = digest.hash;
  FindAgreedDigest(digest.index);
  while (leading_->member_digests.size() > kDigestsMax)
    leading_->member_digests.erase(leading_->member_digests.begin());
}

void Core::FindAgreedDigest(Index index) {
  const std::map<NodeId, uint64_t>& digests = leading_->member_digests[index];
  for (const auto& [node, hash] : digests) {
    const bool agreed = configuration().IsQuorum([&digests, hash = hash](NodeId voter) {
      const auto found = digests.find(voter);
      return found != digests.end() && found->second == hash;
    });
    if (!agreed) continue;
    leading_->agreed_digest = {index, hash};
    leading_->member_digests.erase(leading_->member_digests.begin(),
                                   leading_->member_digests.upper_bound(index));
    return CompareWithAgreed(leading_->agreed_digest);
  }
}

// In etcd, members once served different values for months (post-mortem of 2022). Here a member
// whose digest differs from a quorum's replaces its state.
void Core::CompareWithAgreed(StateDigest agreed) {
  if (base::Planted("digests-not-compared")) return;
  if (state_lost_ || agreed.index == Index{}) return;
  const auto own = std::find_if(digests_.begin(), digests_.end(), [&](const StateDigest& digest) {
    return digest.index == agreed.index;
  });
  if (own == digests_.end() || own->hash == agreed.hash) return;
  effects_->state_differs = true;
  OnStateLost();
}

}  // namespace raft
