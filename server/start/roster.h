// SPDX-License-Identifier: Apache-2.0
//
// roster.h: the roster is a member's own copy of its cluster's members and ancestry, which a start
// reads before it opens the state. These pure functions query the roster, and keep it up to date.

#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/replica/membership.h"
#include "server/start/facts.h"

namespace server::start {

using RosterMember = datum::membership::Member;

// Null if there is none.
const RosterMember* FindMember(const Roster& roster, uint64_t id);
size_t CountVoters(const Roster& roster);
bool IsOnlyVoter(const Roster& roster, uint64_t id);
bool HasRemoved(const Roster& roster, uint64_t id);

// The notes without the parts that are outdated, because an older release has run here or a force
// has changed the cluster id.
Notes ValidNotes(Notes notes, const Identity& identity, uint64_t boots);

// Both update the roster from the applied state. They ignore a state that is older than the roster,
// as it is for a while after a start or a join.
void FollowAncestry(const Ancestry& applied, Roster* roster);
void FollowMembers(const Membership& membership, Roster* roster);

// True while a restored cluster has too few voters to take writes. A shorter --initial-cluster
// lowers the number.
bool AwaitsVoters(const Facts& facts);

// Adds to the cluster's record what only this member knows.
void CompleteAncestry(const Facts& facts, Ancestry* applied);

// The label of a removed member's set-aside data. That data may be deleted when the host has caught
// up with the same incarnation.
std::string RemovedLabel(const Ancestry& ancestry);
// True if this member has all entries of the set-aside data with this label and trail.
bool MayDelete(const Facts& facts, std::string_view label, const store::Trail& trail);

}  // namespace server::start
