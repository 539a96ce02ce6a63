// SPDX-License-Identifier: Apache-2.0
//
// sides.h: tells from their cards whether members are one cluster, and which of two clusters may
// serve. These are pure functions.

#pragma once

#include <string>
#include <vector>

#include "server/start/facts.h"

namespace server::start {

using Urls = google::protobuf::RepeatedPtrField<std::string>;

// The scheme does not count, because a restore is how members change to TLS.
bool IsAt(const std::string& name, const Urls& peer_urls, const Place& place);

// True if the --initial-cluster of `card` has `place`.
bool Lists(const Card& card, const Place& place);

// True if the cluster of `card` has another member at `place`.
bool Claims(const Card& card, const Place& place);

// False if the roster has this member at other URLs.
bool IsRegisteredHere(const Card& self);
bool IsRegisteredIn(const Roster& roster, const Card& card);

// True if the member is not at its registered URLs, and its list says where the voters are now.
bool HasMoved(const Roster& roster, const Card& card);

// True if `self` would still meet `other` with an empty directory.
bool CanJoin(const Card& self, const Card& other);

// True if only a copied roster ties `self` to `other`. A restore of the original, or a removal from
// it, is not meant for the copy.
bool IsCopyBeside(const Card& self, const Card& other);

// False if a directory has no member. Without the ids of both histories, the directories decide.
bool AreOneCluster(const Card& a, const Card& b);

// True if the operator means them to be one cluster.
bool BelongTogether(const Card& a, const Card& b);

// One cluster, as the answers of its members show it.
struct Side {
  // The one with the newest roster.
  const Card* card = nullptr;
  // All but this member's.
  std::vector<const IntroduceResponse*> answers;
  bool has_leader = false;
  // It has a leader, or enough voters start or run to elect one.
  bool has_quorum = false;
  // No key was ever written.
  bool is_blank = false;
  bool is_fenced = false;
};

struct Sides {
  // `self` and `answers` must outlive this object.
  Sides(const Card& self, const Answers& answers);

  Side own;
  // The other clusters that belong together with this member.
  std::vector<Side> rivals;
};

// The order of two clusters that are equally ready. Both compute the same.
bool Outranks(const Card& a, const Card& b);

bool MustYield(const Side& own, const Side& rival);

}  // namespace server::start
