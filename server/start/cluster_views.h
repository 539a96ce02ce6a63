// SPDX-License-Identifier: Apache-2.0
//
// cluster_views.h: sorts the members that answer into clusters, by their cards, and decides which
// of two clusters may serve. These are pure functions.

#pragma once

#include <string>
#include <vector>

#include "server/start/facts.h"

namespace server::start {

using Urls = google::protobuf::RepeatedPtrField<std::string>;

// True if `place` has this name and one of these URLs. The scheme does not count, because members
// may change to TLS in a restore.
bool IsAt(const std::string& name, const Urls& peer_urls, const Place& place);

// True if the --initial-cluster of `card` has `place`.
bool Lists(const Card& card, const Place& place);

// True if the cluster of `card` has another member at `place`.
bool HasMemberAt(const Card& card, const Place& place);

// False if the roster has this member at other URLs.
bool IsRegisteredHere(const Card& self);
bool IsRegisteredIn(const Roster& roster, const Card& card);

// True if the member is not at its registered URLs, but its --initial-cluster names its new address
// and as many members as there are voters.
bool HasMoved(const Roster& roster, const Card& card);

// True if `self` would still find `other` after it has set its data and its roster aside.
bool CanJoin(const Card& self, const Card& other);

// True if only a copied roster ties `self` to `other`. A restore of the original, or a removal from
// it, is not meant for the copy.
bool IsCopyBeside(const Card& self, const Card& other);

// True if both members have one log. False if either has no identity. Without the ids of both
// incarnations, the uuids of the directories decide.
bool AreOneCluster(const Card& a, const Card& b);

// True if the operator means both members to be in one cluster, whether they are or not.
bool BelongTogether(const Card& a, const Card& b);

// One cluster, as the answers of its members show it.
struct ClusterView {
  // The card with the newest roster.
  const Card* card = nullptr;
  // The answers of its members, except this member.
  std::vector<const IntroduceResponse*> answers;
  bool has_leader = false;
  // The cluster has a leader, or enough voters start or run to elect one.
  bool has_quorum = false;
  // No key was ever written.
  bool has_no_keys = false;
  bool is_fenced = false;
};

struct ClusterViews {
  // `self` and `answers` must outlive this object.
  ClusterViews(const Card& self, const Answers& answers);

  ClusterView own;
  // The other clusters that expect this member, or whose members it expects.
  std::vector<ClusterView> rivals;
};

// Breaks the tie between two clusters that could both serve. Both compute the same result.
bool Outranks(const Card& a, const Card& b);

// True if `own` must stop serving because of `rival`.
bool MustYield(const ClusterView& own, const ClusterView& rival);

}  // namespace server::start
