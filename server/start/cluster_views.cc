// SPDX-License-Identifier: Apache-2.0

#include "server/start/cluster_views.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <tuple>

#include "absl/strings/strip.h"
#include "base/canary.h"
#include "server/config/same_address.h"
#include "server/start/cards.h"
#include "server/start/roster.h"
#include "store/format/keys.h"

namespace server::start {
namespace {

bool AreOneAddress(const std::string& a, const std::string& b) {
  return a == b || absl::StripPrefix(CanonicalUrl(a), "https://") ==
                       absl::StripPrefix(CanonicalUrl(b), "https://");
}

// The uuid of that member's data directory. Empty if the card does not know it.
std::string_view DirectoryOf(const Card& card, uint64_t member_id) {
  if (member_id == card.member_id()) return card.data_dir_uuid();
  const RosterMember* const member = FindMember(card.roster(), member_id);
  if (member == nullptr || card.roster().index() == 0) return {};
  return member->data_dir_uuid();
}

bool HasMemberUnknownTo(const Roster& roster, const Roster& other) {
  return std::ranges::any_of(roster.members(), [&](const RosterMember& member) {
    return FindMember(other, member.id()) == nullptr && !HasRemoved(other, member.id());
  });
}

// True if the logs have diverged. After a member has noted a fork, only a trail that contains the
// other one disproves the fork.
bool AreOnTwoBranches(const Card& a, const Card& b) {
  if (a.has_forked() == b.has_forked()) return store::HaveForked(a.trail(), b.trail());
  const auto [shorter, longer] =
      std::ranges::minmax(a.trail(), b.trail(), {}, &store::Trail::index);
  return shorter.terms().empty() || !store::HasAllOf(longer, shorter);
}

// True if `later` was meant to replace `earlier`. A force and a promotion always are. A restore may
// only be a test.
bool Supersedes(const Ancestry& later, const Ancestry& earlier) {
  return store::HasReplaced(later, earlier) ||
         (later.origin() != Ancestry::RESTORED && store::DescendsFrom(later, earlier));
}

// True if both clusters have a member at the same place. The registered place of `a` itself does
// not count, because `a` may be a copy that runs elsewhere.
bool HaveMemberAtOnePlace(const Card& a, const Card& b) {
  return HasMemberAt(a, b.place()) || HasMemberAt(b, a.place()) ||
         std::ranges::any_of(a.roster().members(), [&](const RosterMember& member) {
           return member.id() != a.member_id() && HasMemberAt(b, PlaceOf(member));
         });
}

// Fills in the card and the flags of `view` from its answers. `self` is null for a rival.
void Assess(const Card* self, const std::vector<const Card*>& heard, ClusterView* view) {
  std::set<uint64_t> present;
  int64_t revision = 0;
  bool trails_have_no_keys = true;
  const auto count = [&](const Card& card, bool takes_part) {
    if (card.roster().index() > view->card->roster().index()) view->card = &card;
    if (takes_part) present.insert(card.member_id());
    if (card.has_leader()) revision = std::max(revision, card.revision());
    trails_have_no_keys &= !card.has_leader() && card.trail().index() != 0 &&
                           card.trail().revision() == store::kEmptyStoreRevision;
    view->is_fenced |= card.is_fenced();
    view->has_leader |= card.has_leader();
  };
  if (self != nullptr) count(*self, self->stage() != Card::RESTORES);
  for (const IntroduceResponse* answer : view->answers) {
    const Card& card = answer->card();
    count(card, card.stage() == Card::STARTS || card.stage() == Card::RUNS);
  }
  const Roster& roster = view->card->roster();
  const size_t voters = std::ranges::count_if(roster.members(), [&](const RosterMember& member) {
    return !member.is_learner() && present.contains(member.id());
  });
  // A leader that was paused may not know yet that its voters now belong to another cluster.
  const size_t displaced = std::ranges::count_if(roster.members(), [&](const RosterMember& member) {
    return !member.is_learner() && !present.contains(member.id()) &&
           std::ranges::any_of(heard, [&](const Card* card) {
             return IsAt(member.name(), member.peer_urls(), card->place()) &&
                    !AreOneCluster(*card, *view->card);
           });
  });
  view->has_leader &= displaced == 0 || 2 * displaced < CountVoters(roster);
  view->has_quorum = view->has_leader || voters > CountVoters(roster) / 2;
  view->has_no_keys = revision == store::kEmptyStoreRevision || trails_have_no_keys;
}

}  // namespace

bool IsAt(const std::string& name, const Urls& peer_urls, const Place& place) {
  return name == place.name() &&
         std::ranges::find_first_of(peer_urls, place.peer_urls(), AreOneAddress) != peer_urls.end();
}

bool Lists(const Card& card, const Place& place) {
  return std::ranges::any_of(card.listed(), [&](const Place& listed) {
    return IsAt(listed.name(), listed.peer_urls(), place);
  });
}

bool HasMemberAt(const Card& card, const Place& place) {
  // A member at a new address may be a copy, so it expects only the members that it lists.
  if (HasMoved(card.roster(), card) && !Lists(card, place)) return false;
  for (const Place& former : card.former_places()) {
    if (IsAt(former.name(), former.peer_urls(), place)) return true;
  }
  return std::ranges::any_of(card.roster().members(), [&](const RosterMember& member) {
    // A member publishes its name only after it has joined.
    const bool lacks_name = member.name().empty() && !member.data_dir_uuid().empty();
    return member.id() != card.member_id() &&
           IsAt(lacks_name ? place.name() : member.name(), member.peer_urls(), place);
  });
}

bool IsRegisteredIn(const Roster& roster, const Card& card) {
  const RosterMember* const member = FindMember(roster, card.member_id());
  return member == nullptr || IsAt(card.place().name(), member->peer_urls(), card.place());
}

bool IsRegisteredHere(const Card& self) { return IsRegisteredIn(self.roster(), self); }

bool HasMoved(const Roster& roster, const Card& card) {
  return !IsRegisteredIn(roster, card) && Lists(card, card.place()) &&
         static_cast<size_t>(card.listed_size()) >= CountVoters(roster);
}

bool CanJoin(const Card& self, const Card& other) {
  return HasMemberAt(other, self.place()) || Lists(other, self.place()) ||
         Lists(self, other.place());
}

bool IsCopyBeside(const Card& self, const Card& other) {
  return !IsRegisteredHere(self) && !CanJoin(self, other);
}

bool AreOneCluster(const Card& a, const Card& b) {
  const Roster& first = a.roster();
  const Roster& second = b.roster();
  if (a.member_id() == 0 || b.member_id() == 0 || first.cluster_id() != second.cluster_id())
    return false;
  if (base::Planted("histories-by-cluster-id")) return true;
  const bool have_ids = first.ancestry().id() != 0 && second.ancestry().id() != 0;
  if (have_ids && first.ancestry().id() != second.ancestry().id()) return false;
  if (AreOnTwoBranches(a, b)) return false;
  // Copies of one incarnation are also two clusters if each has changed its members.
  bool share_a_directory = false;
  for (const Roster* roster : {&first, &second}) {
    for (const RosterMember& member : roster->members()) {
      const std::string_view here = DirectoryOf(a, member.id());
      const std::string_view there = DirectoryOf(b, member.id());
      if (here.empty() || there.empty()) continue;
      if (here != there) return false;
      share_a_directory = true;
    }
  }
  const auto is_of_older_release = [](const Roster& roster) {
    return roster.index() == 0 && roster.ancestry().origin() != Ancestry::FOUNDED;
  };
  if (is_of_older_release(first) || is_of_older_release(second)) return true;
  if (HasMemberUnknownTo(first, second) && HasMemberUnknownTo(second, first)) return false;
  // Equal flags give equal member ids, so a removal alone proves nothing.
  return have_ids || share_a_directory ||
         !(HasRemoved(first, b.member_id()) || HasRemoved(second, a.member_id()));
}

bool BelongTogether(const Card& a, const Card& b) {
  const auto expects = [](const Card& one, const Card& other) {
    return HasMemberAt(one, other.place()) ||
           (one.place().name() != other.place().name() && Lists(one, other.place()) &&
            (one.follows_list() || Lists(other, one.place())));
  };
  const auto follows = [](const Card& one, const Card& other) {
    return store::DescendsFrom(one.roster().ancestry(), other.roster().ancestry());
  };
  // Another token is how an operator asks for an unrelated cluster at the same addresses.
  const bool are_related = a.token_hash() == b.token_hash() ||
                           a.roster().cluster_id() == b.roster().cluster_id() || follows(a, b) ||
                           follows(b, a);
  return are_related && (expects(a, b) || expects(b, a));
}

ClusterViews::ClusterViews(const Card& self, const Answers& answers) : own{.card = &self} {
  std::vector<const Card*> heard = {&self};
  for (const auto& [name, address, answer] : answers) {
    if (!answer.ok()) continue;
    const Card& card = answer->card();
    if (card.member_id() == 0 || card.process() == self.process()) continue;
    heard.push_back(&card);
    if (AreOneCluster(self, card)) {
      own.answers.push_back(&*answer);
    } else if (BelongTogether(self, card)) {
      auto view = std::ranges::find_if(
          rivals, [&](const ClusterView& known) { return AreOneCluster(*known.card, card); });
      if (view == rivals.end()) view = rivals.insert(view, {.card = &card});
      view->answers.push_back(&*answer);
    }
  }
  Assess(&self, heard, &own);
  for (ClusterView& rival : rivals) Assess(nullptr, heard, &rival);
}

bool Outranks(const Card& a, const Card& b) {
  const auto rank = [](const Card& one, const Card& other) {
    const Roster& roster = one.roster();
    return std::tuple(Supersedes(roster.ancestry(), other.roster().ancestry()), CountVoters(roster),
                      roster.cluster_id(), roster.ancestry().id(), roster.index(),
                      one.data_dir_uuid());
  };
  return rank(a, b) > rank(b, a);
}

bool MustYield(const ClusterView& own, const ClusterView& rival) {
  if (!rival.has_quorum || base::Planted("rivals-both-serve")) return false;
  // A fenced cluster takes no writes, so it is no danger to the other one.
  if (own.is_fenced || rival.is_fenced) return false;
  // If only --initial-cluster ties them, the smaller cluster is usually a copy that still has the
  // flags of the larger one.
  const size_t voters = CountVoters(own.card->roster());
  const size_t others = CountVoters(rival.card->roster());
  // After a takeover or an upgrade, a directory has no roster yet.
  if (std::min(voters, others) > 0 && voters != others &&
      !HaveMemberAtOnePlace(*own.card, *rival.card))
    return voters < others;
  // A member that has lost its disk may have founded a cluster while the others were down.
  if (own.has_no_keys != rival.has_no_keys) return own.has_no_keys;
  // Clients rely on the cluster that serves already.
  if (own.has_leader != rival.has_leader) return rival.has_leader;
  return !own.has_quorum || Outranks(*rival.card, *own.card);
}

}  // namespace server::start
