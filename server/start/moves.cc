// SPDX-License-Identifier: Apache-2.0

#include "server/start/moves.h"

#include <algorithm>
#include <set>

#include "server/start/roster.h"

namespace server::start {
namespace {

// The entry in the list of `card` for which `fits` holds.
std::vector<std::string> ListedUrls(const Card& card, const auto& fits) {
  const auto found = std::ranges::find_if(card.listed(), fits);
  if (found == card.listed().end()) return {};
  return {found->peer_urls().begin(), found->peer_urls().end()};
}

// For a member that has moved. It calls the others only at their listed URLs, so that a copy never
// reaches the original cluster.
Moves MovesOfList(const Card& self, const ClusterView& own) {
  Moves moves;
  for (const RosterMember& member : own.card->roster().members()) {
    const auto is_registered = [&](const Place& listed) {
      return IsAt(listed.name(), member.peer_urls(), listed);
    };
    if (member.id() == self.member_id() || std::ranges::any_of(self.listed(), is_registered))
      continue;
    // The member may have a new name too.
    std::string name = member.name();
    for (const IntroduceResponse* answer : own.answers) {
      if (answer->card().member_id() == member.id() && Lists(self, answer->card().place()))
        name = answer->card().place().name();
    }
    moves[member.id()] = ListedUrls(self, [&](const Place& one) { return one.name() == name; });
  }
  return moves;
}

}  // namespace

Moves MovesIn(const Card& self, const ClusterView& own) {
  const Roster& roster = own.card->roster();
  if (HasMoved(roster, self)) return MovesOfList(self, own);
  if (!IsRegisteredIn(roster, self)) return {};
  std::set<uint64_t> registered = {self.member_id()};
  Moves moves;
  for (const IntroduceResponse* answer : own.answers) {
    const Card& card = answer->card();
    if (IsRegisteredIn(roster, card)) registered.insert(card.member_id());
    if (card.stage() != Card::RUNS || !HasMoved(roster, card)) continue;
    // A member that does not list this one is a copy for another cluster.
    if (!Lists(card, self.place())) continue;
    moves[card.member_id()] = ListedUrls(
        card, [&](const Place& one) { return IsAt(one.name(), one.peer_urls(), card.place()); });
  }
  std::erase_if(moves, [&](const auto& move) { return registered.contains(move.first); });
  const size_t voters = std::ranges::count_if(roster.members(), [&](const RosterMember& member) {
    return !member.is_learner() && registered.contains(member.id());
  });
  // If the voters at their registered URLs are a quorum, the operator can run `member update`, and
  // no guess is needed.
  return voters > CountVoters(roster) / 2 ? Moves() : moves;
}

}  // namespace server::start
