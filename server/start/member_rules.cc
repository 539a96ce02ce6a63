// SPDX-License-Identifier: Apache-2.0

#include "server/start/member_rules.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/log_values.h"
#include "server/config/same_address.h"
#include "server/start/cards.h"
#include "server/start/cluster_views.h"
#include "server/start/member_advice.h"
#include "server/start/roster.h"

namespace server::start {
namespace {

// How long a member listens for calls before it serves alone. Members call an absent member ten
// times a second, but a dead host delays their round by a second.
constexpr base::Duration kShortListening = std::chrono::milliseconds(300);
constexpr base::Duration kLongListening = std::chrono::milliseconds(1500);
// After a power cut, the others may be starting too.
constexpr base::Duration kForceListening = std::chrono::seconds(3);
// How long the winner of two clusters waits for the loser to stop. A loser that cannot reach the
// winner never stops.
constexpr base::Duration kTimeToYield = std::chrono::seconds(10);

// Records the rival, so that this member also stays out of service while the rival restarts.
Decision Yielding(const Facts& facts, const Place& rival, Decision decision) {
  if (!facts.directory.notes.has_rival()) decision.action = Action::kRecord;
  decision.identity = facts.directory.identity;
  decision.notes = facts.directory.notes;
  *decision.notes.mutable_rival() = rival;
  return decision;
}

Decision YieldingTo(const Facts& facts, const Card& rival, Decision waiting) {
  Decision decision = Yielding(facts, rival.place(), std::move(waiting));
  decision.notes.clear_rival_voters();
  for (const RosterMember& member : rival.roster().members()) {
    if (member.is_learner()) continue;
    *decision.notes.add_rival_voters() = PlaceOf(member);
  }
  // Only other voters are worth a write. The rival's place changes often, because its members
  // answer in any order.
  if (!std::ranges::equal(decision.notes.rival_voters(), facts.directory.notes.rival_voters(), {},
                          &Place::name, &Place::name))
    decision.action = Action::kRecord;
  return decision;
}

bool HasPendingForce(const Facts& facts) {
  return facts.flags.force_new_cluster && !facts.directory.identity.forced_new_cluster();
}

bool DiffersOnlyInTrail(Card self, const Card& rival) {
  *self.mutable_trail() = rival.trail();
  self.set_has_forked(rival.has_forked());
  return AreOneCluster(self, rival);
}

std::string ConflictText(const Card& self, const Card& rival) {
  const uint64_t id = self.roster().ancestry().id();
  if ((id != 0 && id == rival.roster().ancestry().id()) || DiffersOnlyInTrail(self, rival)) {
    return absl::StrCat(
        rival.place().name(), " is on another branch of the history ",
        store::IncarnationText(self.roster().ancestry()),
        ", as if disks had gone back to older copies. Each side has entries that the other lacks");
  }
  return absl::StrCat(rival.place().name(), " is in another cluster, with the history ",
                      store::IncarnationText(rival.roster().ancestry()), ". This directory has ",
                      store::IncarnationText(self.roster().ancestry()));
}

// An only voter commits each change of members itself. If it lacks a change that another member
// has, its disk was rolled back, and it must not serve.
std::optional<Decision> DecideOlderCopy(const Facts& facts, const Card& self,
                                        const ClusterView& own) {
  const Card& newest = *own.card;
  const uint64_t index = newest.roster().index();
  if (!IsOnlyVoter(self.roster(), self.member_id()) || index <= self.roster().index() ||
      !IsRegisteredHere(self))
    return std::nullopt;
  // A copy of this member that runs at another address is a cluster of its own, unless
  // --initial-cluster names that address.
  if (newest.member_id() == self.member_id() && !Lists(self, newest.place())) return std::nullopt;
  if (!facts.unnoted) return Decision{Action::kReadLog};
  if (facts.unnoted->after < index && index <= facts.unnoted->last) return std::nullopt;
  return YieldingTo(facts, newest, WaitingAsOlderCopy(facts, own));
}

std::optional<Decision> DecideRemoval(const Facts& facts, const Card& self,
                                      const ClusterView& own) {
  for (const IntroduceResponse* answer : own.answers) {
    const Card& card = answer->card();
    if (!card.has_leader() || !HasRemoved(card.roster(), self.member_id()) ||
        IsCopyBeside(self, card) || IsCopyBeside(card, self))
      continue;
    const Ancestry& ancestry = self.roster().ancestry();
    const bool is_known = ancestry.id() != 0 && card.roster().ancestry().id() != 0;
    Decision decision = Rejoining(facts, *answer, is_known ? RemovedLabel(ancestry) : "outdated",
                                  "this member was removed");
    decision.was_removed = true;
    return decision;
  }
  return std::nullopt;
}

// True if this member must give up its data and join the restored cluster. A voter does so if a
// quorum of its incarnation has consented. A read replica does so when its voters are gone.
bool FollowsRestore(const Facts& facts, const ClusterView& own, const IntroduceResponse& restored) {
  const Ancestry& ancestry = facts.roster().ancestry();
  if (!restored.card().has_leader() || restored.token_hash() != facts.token_hash) return false;
  const bool is_later = !std::ranges::all_of(restored.restore_ids(), [&](const std::string& id) {
    return store::HasRestore(ancestry, id);
  });
  if (base::Planted("any-restore-evicts")) return is_later;
  if (own.has_quorum) return false;
  if (store::HasReplaced(restored.card().roster().ancestry(), ancestry)) return true;
  const auto votes = [&](uint64_t id) {
    const RosterMember* const member = FindMember(own.card->roster(), id);
    return member == nullptr ? !facts.flags.join_as_learner : !member->is_learner();
  };
  return is_later && facts.flags.join_as_learner && !votes(facts.directory.identity.member_id()) &&
         std::ranges::none_of(own.answers, votes, &IntroduceResponse::answerer);
}

// Decides whether this member must rejoin or yield, given the clusters that answer.
std::optional<Decision> DecideAmongClusters(const Facts& facts, const Card& self,
                                            const ClusterViews& views) {
  if (auto decision = DecideOlderCopy(facts, self, views.own)) return decision;
  if (MayRejoin(facts.flags) && !HasPendingForce(facts)) {
    if (auto decision = DecideRemoval(facts, self, views.own)) return decision;
    for (const ClusterView& rival : views.rivals) {
      for (const IntroduceResponse* answer : rival.answers) {
        if (FollowsRestore(facts, views.own, *answer) && !IsCopyBeside(self, answer->card()))
          return Rejoining(facts, *answer, "outdated", "the cluster was restored");
      }
    }
  }
  for (const ClusterView& rival : views.rivals) {
    // After an upgrade or a takeover, this member has no roster that shows its quorum. It does not
    // yield to a smaller cluster then.
    if (views.own.card->roster().members().empty() && !facts.running &&
        !HasMemberAt(*rival.card, self.place()) &&
        CountVoters(rival.card->roster()) < facts.directory.voters)
      continue;
    const bool must_yield = MustYield(views.own, rival);
    // This member's peers may need it for their quorum. The rival has no keys, and yields to that
    // quorum.
    const bool is_needed = rival.has_no_keys && !views.own.has_no_keys && !facts.running;
    const bool must_wait = rival.has_quorum && !rival.is_fenced && !views.own.has_quorum &&
                           !views.own.is_fenced && !is_needed &&
                           !base::Planted("rivals-both-serve");
    if (!must_yield && !must_wait) continue;
    Decision decision = YieldingTo(facts, *rival.card,
                                   WaitingForChoice(facts, views, ConflictText(self, *rival.card)));
    if (DiffersOnlyInTrail(self, *rival.card)) decision.notes.set_has_forked(true);
    // Only waits, and records no rival. So this member still counts for a quorum, to which the
    // rival would yield.
    if (!must_yield) decision.action = Action::kWait;
    return decision;
  }
  return std::nullopt;
}

// Records whether this start has --force-new-cluster. The flag acts only at the first start that
// has it, so a forgotten flag does nothing later.
Decision NotingForceFlag(const Facts& facts, const char* why_ignored) {
  Decision decision = Recording(facts);
  decision.identity.set_forced_new_cluster(facts.flags.force_new_cluster);
  if (!facts.flags.force_new_cluster) return decision;
  decision.event = "flag ignored flag=--force-new-cluster";
  decision.why = why_ignored;
  decision.help = "to force it, stop the others, and start this member once without the flag first";
  return decision;
}

std::optional<Decision> DecideForce(const Facts& facts, const Card& self, const ClusterView& own) {
  const bool has_flag = facts.flags.force_new_cluster;
  if (has_flag == facts.directory.identity.forced_new_cluster()) return std::nullopt;
  if (has_flag && base::Planted("force-flag-stays-armed")) {
    if (CountVoters(self.roster()) <= 1) return std::nullopt;
    return Decision{Action::kForce};
  }
  const bool is_needless = own.has_quorum && !IsOnlyVoter(own.card->roster(), self.member_id()) &&
                           IsRegisteredHere(self) &&
                           !HasRemoved(own.card->roster(), self.member_id());
  if (has_flag && !is_needless) {
    return Decision{
        .action = Action::kForce,
        .why = "the server has --force-new-cluster, and no quorum answers that expects it here"};
  }
  return NotingForceFlag(facts, "a quorum of the cluster runs");
}

// Registers the peer URLs of a forced member. A force often runs on another host or port, and new
// members must not call the old address.
std::optional<Decision> DecideMove(const Facts& facts, const Card& self) {
  const Roster& roster = self.roster();
  const bool was_forced =
      facts.flags.force_new_cluster || roster.ancestry().origin() == Ancestry::FORCED;
  if (!was_forced || roster.members_size() != 1 || !IsOnlyVoter(roster, self.member_id()) ||
      roster.index() == 0 || !HasPeerUrlFlag(facts.flags) || UsesRegisteredUrls(facts) ||
      std::ranges::is_permutation(roster.members(0).peer_urls(),
                                  facts.flags.initial_advertise_peer_urls))
    return std::nullopt;
  // The log may have members that the roster lacks.
  if (!facts.unnoted) return Decision{Action::kReadLog};
  if (facts.unnoted->last > roster.index()) return std::nullopt;
  return Decision{Action::kMove, "peer URLs registered",
                  "this forced member is alone, and does not answer at its registered peer URLs"};
}

// Decides whether a member that has yielded may serve again. The rival's silence is not enough,
// because the rival may only be restarting.
Decision DecideAfterYielding(const Facts& facts, const Card& self, const ClusterViews& views) {
  const Place& place = facts.directory.notes.rival();
  // A rival can only prove that it has no keys when it has a leader, which may be after this member
  // has yielded.
  const bool rivals_have_no_keys = !views.own.has_no_keys && !views.rivals.empty() &&
                                   std::ranges::all_of(views.rivals, [](const ClusterView& rival) {
                                     return rival.has_no_keys && rival.has_leader;
                                   });
  if (!views.own.has_leader && !rivals_have_no_keys) {
    for (const ClusterView& rival : views.rivals) {
      const bool yields_too = std::ranges::any_of(
          rival.answers, [](const auto* answer) { return answer->card().stage() == Card::YIELDS; });
      if (!rival.is_fenced && !(yields_too && Outranks(*views.own.card, *rival.card)))
        return Yielding(facts, place,
                        WaitingForChoice(facts, views, ConflictText(self, *rival.card)));
    }
    // No rival is left here. So a noted voter that answers has left the rival, or has yielded.
    const auto is_gone = [&](const Place& at) {
      return IsAt(at.name(), at.peer_urls(), self.place()) ||
             std::ranges::any_of(*facts.answers, [&](const auto& one) {
               return one.response.ok() &&
                      IsAt(at.name(), at.peer_urls(), one.response->card().place());
             });
    };
    const auto& voters = facts.directory.notes.rival_voters();
    const auto silent = voters.size() - std::ranges::count_if(voters, is_gone);
    if (!is_gone(place) && (voters.empty() || silent > voters.size() / 2))
      return Yielding(facts, place, WaitingForSilentRival(facts));
  }
  Decision decision = Recording(facts);
  decision.notes.clear_rival();
  decision.notes.clear_rival_voters();
  decision.notes.clear_has_forked();
  decision.event = "member serves again";
  decision.why = "the other cluster has given way";
  return decision;
}

// Keeps a copied directory from running beside its original. Peers would take the copy for the
// member, and its higher boot number would end the original.
std::optional<Decision> DecideCopy(const Facts& facts, const Card& self, const ClusterView& own) {
  if (IsRegisteredHere(self) || self.roster().members_size() < 2) return std::nullopt;
  const bool original_runs = std::ranges::any_of(own.answers, [&](const auto* answer) {
    const Card& other = answer->card();
    // Of two copies, one waits.
    return other.member_id() == self.member_id() &&
           (IsRegisteredHere(other) || other.process() > self.process());
  });
  if (!original_runs) return std::nullopt;
  return WaitingBesideOriginal(facts);
}

// True while a losing cluster still serves. It stops after it has next asked this member. An older
// release never asks, so nobody waits for it.
bool AwaitsLoser(const Facts& facts, const ClusterViews& views) {
  return facts.listened < kTimeToYield && !facts.flags.dry_run && !views.own.has_leader &&
         std::ranges::any_of(
             views.rivals,
             [&](const ClusterView& loser) {
               return loser.has_leader && loser.card->process() != 0 && MustYield(loser, views.own);
             });
}

// A host may get another name. But the name of another member means that disks were mixed up.
std::optional<Decision> DecideName(const Facts& facts) {
  const Identity& identity = facts.directory.identity;
  // Release 0.1 has kept the spaces and line ends around a name.
  const absl::string_view name = absl::StripAsciiWhitespace(facts.flags.name);
  const std::string former(absl::StripAsciiWhitespace(identity.member_name()));
  if (name == former) return std::nullopt;
  const bool is_taken =
      std::ranges::any_of(facts.roster().members(), [&](const RosterMember& member) {
        return member.id() != identity.member_id() && member.name() == name;
      });
  const bool lists_both = facts.listed.contains(former) && facts.listed.contains(facts.flags.name);
  if (is_taken || lists_both) return RefusingOtherName(facts);
  Decision decision = Recording(facts);
  decision.identity.set_member_name(facts.flags.name);
  decision.event = "member renamed";
  decision.why = absl::StrCat("the directory is that of ", former, ", and --name is ", name);
  return decision;
}

}  // namespace

Decision DecideMember(const Facts& facts) {
  const Identity& identity = facts.directory.identity;
  if (auto decision = DecideName(facts)) return *std::move(decision);
  const Card self = CardOf(facts);
  if (!facts.answers) {
    // A leader's answer is enough, unless this may be a copy or has a rival. ExpectedMembers has
    // the member's own name if the roster has other URLs for it than the flags.
    const bool is_plain =
        !ExpectedMembers(facts).contains(facts.flags.name) && !facts.directory.notes.has_rival();
    return {is_plain ? Action::kLookForLeader : Action::kLook};
  }
  const ClusterViews views(self, *facts.answers);
  if (auto decision = DecideAmongClusters(facts, self, views)) {
    // Uses up --force-new-cluster now. Otherwise the flag would act while the rival restarts.
    if (decision->notes.has_rival() &&
        facts.flags.force_new_cluster != identity.forced_new_cluster())
      return NotingForceFlag(facts, "another cluster runs in this one's place");
    return *std::move(decision);
  }
  // A member without a quorum listens too, because it could not serve meanwhile anyway.
  if (IsOnlyVoter(self.roster(), self.member_id()) ||
      (!views.own.has_quorum && CountVoters(self.roster()) > 0)) {
    if (auto decision = ListenBeforeServingAlone(facts)) return *std::move(decision);
  }
  if (auto decision = DecideForce(facts, self, views.own)) return *std::move(decision);
  if (facts.directory.notes.has_rival()) return DecideAfterYielding(facts, self, views);
  if (HasRemoved(views.own.card->roster(), self.member_id()) && !MayRejoin(facts.flags) &&
      !IsCopyBeside(self, *views.own.card))
    return RefusingRemoved(facts, views.own);
  if (auto decision = DecideMove(facts, self)) return *std::move(decision);
  if (auto decision = DecideCopy(facts, self, views.own)) return *std::move(decision);
  if (AwaitsLoser(facts, views)) return {Action::kListen};
  return {.action = Action::kOpen,
          .why = "the directory has a member, and no other cluster takes its place"};
}

std::optional<Decision> Reconsider(const Facts& facts) {
  if (!facts.answers || facts.answers->empty()) return std::nullopt;
  const Card self = CardOf(facts);
  const ClusterViews views(self, *facts.answers);
  if (auto decision = DecideAmongClusters(facts, self, views)) return decision;
  return DecideCopy(facts, self, views.own);
}

bool MayRejoin(const Config& flags) {
  return MatchesPatterns(flags.auto_members, flags.initial_advertise_peer_urls);
}

Decision Rejoining(const Facts& facts, const IntroduceResponse& cluster, std::string label,
                   std::string why) {
  Decision decision = {.action = Action::kSetAside,
                       .event = "data directory outdated action=\"joins as a new member\"",
                       .why = std::move(why),
                       .label = std::move(label)};
  decision.identity.set_heard_living_cluster(true);
  decision.identity.set_cluster_token(facts.flags.initial_cluster_token);
  *decision.identity.mutable_restore_ids() = cluster.restore_ids();
  decision.identity.set_restored_revision(cluster.restored_revision());
  return decision;
}

std::optional<Decision> ListenBeforeServingAlone(const Facts& facts) {
  const bool may_have_grown = !facts.flags.auto_members.empty() && !facts.directory.has_member();
  const bool leaves_others = HasPendingForce(facts) && CountVoters(facts.roster()) > 1;
  if (facts.listened >= (leaves_others    ? kForceListening
                         : may_have_grown ? kLongListening
                                          : kShortListening))
    return std::nullopt;
  return Decision{.action = Action::kListen,
                  .opens_alone = !HasPendingRestore(facts) &&
                                 IsOnlyVoter(facts.roster(), facts.directory.identity.member_id())};
}

}  // namespace server::start
