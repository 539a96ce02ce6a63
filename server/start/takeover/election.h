// SPDX-License-Identifier: Apache-2.0
//
// election.h: decides whose etcd log gives the first state of all members. It is a pure function of
// what the members say about themselves. docs/design/takeover.md has the rules and their reasons.

#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "proto/takeover.pb.h"

namespace server {

using datum::takeover::Standing;

struct ElectionView {
  Standing own;
  // See EtcdMembers.
  std::vector<std::set<uint64_t>> voter_sets;
  // The answers of other processes. They were asked for after the last change of own.vote.
  std::vector<Standing> others;
  // This member has converted its data.
  bool has_state = false;
  // False once the time for silent voters to answer has passed.
  bool waits_for_all = true;
};

struct ElectionStep {
  enum class Kind {
    kWait,
    kConvert,
    // Votes for itself, in a new attempt.
    kStand,
    // Replaces its vote by `vote`, which may be empty.
    kVote,
    // Its state is the first state of the cluster.
    kWin,
    // Another member has won. This one starts without a state, and gets it from the leader.
    kFollow,
    kRefuse,
  };
  Kind kind = Kind::kWait;
  // For kWait and kRefuse.
  std::string why;
  datum::takeover::Vote vote;
};

ElectionStep DecideElection(const ElectionView& view);

}  // namespace server
