// SPDX-License-Identifier: Apache-2.0

#include "server/start/roster.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/canary.h"

namespace server::start {
namespace {

// Adds to the applied ancestry what only this member has noted.
void AddNoted(const Ancestry& noted, Ancestry* applied) {
  // A full list gets no more ids. Otherwise members would for ever put back the ids that others
  // have dropped.
  for (const std::string& id : noted.restore_ids()) {
    if (applied->restore_ids_size() < store::kAncestryItemsMax && !store::HasRestore(*applied, id))
      applied->add_restore_ids(id);
  }
  // A record without an id cannot show that a force came later, so the noted force wins.
  const bool is_outdated = applied->origin() == Ancestry::UNKNOWN ||
                           (applied->id() == 0 && noted.origin() == Ancestry::FORCED);
  if (!is_outdated || noted.origin() == Ancestry::UNKNOWN) return;
  applied->set_origin(noted.origin());
  applied->set_voters_awaited(noted.voters_awaited());
}

}  // namespace

const RosterMember* FindMember(const Roster& roster, uint64_t id) {
  const auto found = std::ranges::find(roster.members(), id, &RosterMember::id);
  return found == roster.members().end() ? nullptr : &*found;
}

size_t CountVoters(const Roster& roster) {
  return std::ranges::count(roster.members(), false, &RosterMember::is_learner);
}

bool IsOnlyVoter(const Roster& roster, uint64_t id) {
  const RosterMember* const member = FindMember(roster, id);
  return member != nullptr && !member->is_learner() && CountVoters(roster) == 1;
}

bool HasRemoved(const Roster& roster, uint64_t id) {
  return std::ranges::contains(roster.removed(), id);
}

Notes ValidNotes(Notes notes, const Identity& identity, uint64_t boots) {
  if (notes.boots() != boots) {
    notes.clear_consent();
    notes.clear_rival();
    notes.clear_rival_voters();
    notes.clear_has_forked();
    notes.clear_segments();
    notes.set_boots(boots);
  }
  Roster* const roster = notes.mutable_roster();
  Ancestry ancestry = store::AncestryIn(identity.cluster_id(), roster->ancestry());
  Ancestry restores;
  *restores.mutable_restore_ids() = identity.restore_ids();
  store::LearnFrom(restores, &ancestry);
  if (roster->cluster_id() != identity.cluster_id()) roster->Clear();
  roster->set_cluster_id(identity.cluster_id());
  *roster->mutable_ancestry() = std::move(ancestry);
  return notes;
}

void FollowAncestry(const Ancestry& applied, Roster* roster) {
  if (applied.edition() < roster->ancestry().edition()) return;
  const Ancestry noted = std::exchange(*roster->mutable_ancestry(), applied);
  AddNoted(noted, roster->mutable_ancestry());
}

void FollowMembers(const Membership& membership, Roster* roster) {
  if (membership.members.empty() || membership.index.value() < roster->index()) return;
  roster->set_index(membership.index.value());
  roster->mutable_removed()->Assign(membership.removed.begin(), membership.removed.end());
  roster->clear_members();
  for (const auto& [id, member] : membership.members) {
    RosterMember* const known = roster->add_members();
    known->set_id(id);
    known->set_name(member.name);
    known->mutable_peer_urls()->Assign(member.peer_urls.begin(), member.peer_urls.end());
    known->set_is_learner(member.is_learner);
    known->set_votes_when_ready(member.votes_when_ready);
    known->set_data_dir_uuid(member.data_dir_uuid);
  }
}

bool AwaitsVoters(const Facts& facts) {
  if (base::Planted("restored-alone-takes-writes") && facts.directory.notes.boots() > 1)
    return false;
  return CountVoters(facts.roster()) <
         std::min<size_t>(facts.roster().ancestry().voters_awaited(), facts.listed.size() / 2 + 1);
}

void CompleteAncestry(const Facts& facts, Ancestry* applied) {
  AddNoted(facts.roster().ancestry(), applied);
  if (!AwaitsVoters(facts)) applied->clear_voters_awaited();
}

std::string RemovedLabel(const Ancestry& ancestry) {
  const uint64_t id =
      base::Planted("histories-by-cluster-id") ? ancestry.cluster_id() : ancestry.id();
  return absl::StrCat("removed-from-", absl::Hex(id, absl::kZeroPad16));
}

bool MayDelete(const Facts& facts, std::string_view label, const store::Trail& trail) {
  return label.starts_with(RemovedLabel(facts.roster().ancestry())) &&
         store::HasAllOf(facts.directory.trail, trail);
}

}  // namespace server::start
