// SPDX-License-Identifier: Apache-2.0
//
// roster.h: what a member knows of its cluster, and how that follows the applied state. These are
// pure functions.

#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/membership.h"
#include "server/start/facts.h"

namespace server::start {

using RosterMember = datum::membership::Member;

// Null if there is none.
const RosterMember* FindMember(const Roster& roster, uint64_t id);
size_t CountVoters(const Roster& roster);
bool IsOnlyVoter(const Roster& roster, uint64_t id);
bool HasRemoved(const Roster& roster, uint64_t id);

// The notes of a directory, without what an older release or a force has made void.
Notes ValidNotes(Notes notes, const Identity& identity, uint64_t boots);

// The state of a member that starts or joins is older than its roster for a while.
void FollowAncestry(const Ancestry& applied, Roster* roster);
void FollowMembers(const Membership& membership, Roster* roster);

// True while a restored cluster has too few copies to take writes. A shorter list lowers the
// number.
bool AwaitsVoters(const Facts& facts);

// Adds to the cluster's record what only this member knows.
void CompleteAncestry(const Facts& facts, Ancestry* applied);

// The label of a copy that may be deleted when its host has caught up with this history.
std::string RemovedLabel(const Ancestry& ancestry);
// True if this member has all that the copy with this label and trail has.
bool MayDelete(const Facts& facts, std::string_view label, const store::Trail& trail);

}  // namespace server::start
