// SPDX-License-Identifier: Apache-2.0

#include "server/start/agreement.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/canary.h"
#include "server/disk/data_dir.h"
#include "server/start/advice.h"
#include "server/start/cards.h"
#include "server/start/member_rules.h"
#include "server/start/roster.h"

namespace server::start {
namespace {

// The rank of a data directory is a list of numbers. These are positions in that list.
constexpr int kTerm = 1;
constexpr int kIndex = 2;
constexpr int kRevision = 3;

// A quorum is briefly silent when it restarts or ends a takeover, and must not count as gone then.
constexpr base::Duration kQuorumSilence = std::chrono::seconds(5);

// A member that converts etcd's data shows no card, so no ClusterView has it.
bool TakesOver(const IntroduceResponse& answer) {
  return answer.card().process() == 0 && answer.token_hash().empty() &&
         answer.restored_revision() > 0;
}

// Decides the next step of a restore from one round of answers.
class Agreement {
 public:
  Agreement(const Facts& facts, const Answers& answers, const Card& self, const ClusterViews& views)
      : facts_(facts),
        answers_(answers),
        self_(self),
        views_(views),
        own_(EarlyAnswers(facts).To({})),
        adviser_(facts) {
    for (const auto& [name, urls] : facts.listed) {
      if (name != facts.flags.name) participants_.push_back({name, AnswerOf(name, urls, answers)});
    }
    participants_.push_back({facts.flags.name, &own_});
    std::ranges::sort(participants_, {}, &Participant::name);
  }

  Decision Run() const {
    if (absl::IsResourceExhausted(facts_.source->status())) {
      return Waiting(
          Reason::RESTORE_LACKS_ROOM, "the source does not fit on the disk of " + facts_.flags.name,
          {WayOf("To go on", {ByHand(adviser_.here(), "free disk space for twice the source")})});
    }
    if (own_.restore_offer().blocks())
      return AwaitSource(facts_.flags.name + " cannot read the source");
    for (const Participant& participant : participants_) {
      // Discards the staged data if a member runs with other flags. A silent member may only be
      // restarting.
      if (facts_.staged && participant.answer != nullptr && !HasSameFlags(participant))
        return {Action::kUnstage};
    }
    if (auto decision = AwaitRoom()) return *std::move(decision);
    for (const Participant& participant : participants_) {
      if (!HasSameFlags(participant)) return AwaitRestart(participant);
    }
    for (const Participant& participant : participants_) {
      if (participant.offer().blocks())
        return AwaitStep(participant.name +
                         " has not read the source. If it cannot, its log says what to do");
    }
    if (const Card* const untold = QuorumWithoutRestoreFlags()) {
      Decision decision = AwaitQuorum(*untold);
      decision.holds_for = kQuorumSilence;
      return decision;
    }
    if (facts_.listened < facts_.held_until) return {Action::kListen};
    // During a takeover from etcd, the other voters may call later, and may be a quorum.
    if (facts_.listened < kQuorumSilence &&
        std::ranges::any_of(
            answers_,
            [](const auto& one) { return one.response.ok() && TakesOver(*one.response); }))
      return {Action::kListen};
    return Choose();
  }

 private:
  struct Participant {
    const RestoreOffer& offer() const { return answer->restore_offer(); }
    const Card& card() const { return answer->card(); }
    const Ancestry& ancestry() const { return card().roster().ancestry(); }

    std::string name;
    // Null if the member does not answer.
    const IntroduceResponse* answer = nullptr;
  };

  bool HasSameFlags(const Participant& participant) const {
    return participant.answer != nullptr &&
           participant.offer().order() == own_.restore_offer().order();
  }

  Decision Waiting(Reason reason, const std::string& cause, std::vector<Way> ways) const {
    std::vector<std::string> lines;
    for (const Participant& participant : participants_) {
      std::string text =
          HasSameFlags(participant) ? participant.offer().text() : "runs with other flags";
      for (const auto& [name, address, answer] : answers_) {
        if (participant.answer == nullptr && name == participant.name)
          text = std::string(answer.status().message());
      }
      lines.push_back(absl::StrCat(participant.name, ": ", text));
    }
    if (reason != Reason::RESTORE_RUNS) ways.push_back(adviser_.Cancelling());
    Decision decision =
        start::Waiting("waiting to restore id=" + facts_.flags.restore.id, reason, cause, ways);
    decision.others = absl::StrJoin(lines, "; ");
    return decision;
  }

  Decision AwaitStep(const std::string& cause, const std::string& what = "wait") const {
    return Waiting(Reason::RESTORE_RUNS, cause, {WayOf("The restore goes on", {ByHand({}, what)})});
  }

  Decision AwaitQuorum(const Card& untold) const {
    std::vector<Place> silent;
    for (const RosterMember& member : untold.roster().members()) {
      if (!member.is_learner() && !std::ranges::contains(NamesOf(adviser_.hosts()), member.name()))
        silent.push_back(PlaceOf(member));
    }
    return Waiting(
        Reason::RESTORE_BESIDE_QUORUM,
        absl::StrCat("the cluster of ", untold.place().name(),
                     " has this member and a quorum, and was not told to restore. ",
                     DataOf(untold)),
        {adviser_.Restoring("To replace the data of that cluster", facts_.flags.restore.from,
                            "the writes that the source lacks", silent)});
  }

  // The first way keeps the newest data.
  Decision AwaitChoice(const std::string& cause,
                       const std::vector<const Participant*>& candidates) const {
    Cards cards;
    for (const Participant* participant : candidates) cards.push_back(&participant->card());
    Words data;
    std::vector<Way> ways;
    for (const Card* card : NewestFirst(cards)) {
      data.push_back(DataOf(*card));
      ways.push_back(adviser_.Keeping(*card, "the writes that only the others had"));
    }
    return Waiting(Reason::RESTORE_NEEDS_CHOICE, absl::StrCat(cause, ": ", Listing(data)), ways);
  }

  uint64_t StateBytes() const {
    uint64_t bytes = 0;
    for (const Participant& participant : participants_) {
      if (HasSameFlags(participant)) bytes = std::max(bytes, participant.offer().state_bytes());
    }
    return bytes;
  }

  // Also checks members that still serve, so that a full disk stops the restore before they stop.
  std::optional<Decision> AwaitRoom() const {
    for (const Participant& participant : participants_) {
      if (participant.answer == nullptr || !participant.card().has_free_bytes()) continue;
      const uint64_t needed =
          kFreeBytesForANewMember + (participant.offer().attempt() != 0 ? 0 : StateBytes());
      if (participant.card().free_bytes() >= needed || base::Planted("room-not-checked")) continue;
      const std::string room = absl::StrCat((needed >> 20U) + 1, " MiB");
      return Waiting(
          Reason::RESTORE_LACKS_ROOM,
          absl::StrCat("the restore needs ", room, " of free space on ", participant.name,
                       ", which has ", participant.card().free_bytes() >> 20U, " MiB"),
          {WayOf("To go on", {ByHand({participant.name}, "free disk space up to " + room)})});
    }
    return std::nullopt;
  }

  // Restarting the next member may cost a healthy cluster its quorum. So this member first makes
  // sure that the source can be restored.
  Decision AwaitRestart(const Participant& next) const {
    const bool was_healthy_pair =
        participants_.size() == 2 && next.answer != nullptr && next.card().stage() == Card::RUNS;
    const bool is_healthy = was_healthy_pair || views_.own.has_quorum ||
                            std::ranges::any_of(views_.rivals, &ClusterView::has_quorum);
    const RestoreOffer& offer = own_.restore_offer();
    if (is_healthy && StateBytes() == 0 && !base::Planted("typo-passes-rollout")) {
      if (!offer.rank().empty()) {
        return {.action = Action::kRehearse,
                .event = "restore rehearsed id=" + facts_.flags.restore.id,
                .why = "the cluster still serves, and the source is " + offer.text()};
      }
      // A member of an older release cannot say whether it has the source, so assume that it has.
      const bool is_elsewhere =
          std::ranges::any_of(participants_, [&](const Participant& participant) {
            return participant.answer != nullptr &&
                   (participant.card().process() == 0 ||
                    participant.card().has_source_of() == offer.order());
          });
      if (offer.has_wanted() && !is_elsewhere) return AwaitSource("no member has the source");
    }
    Decision decision = AwaitMembers();
    decision.waits_for_restarts = !IsRestartedLast(facts_);
    return decision;
  }

  Decision AwaitMembers() const {
    Words untold;
    Words silent;
    for (const Participant& participant : participants_) {
      if (!HasSameFlags(participant)) untold.push_back(participant.name);
      if (participant.answer == nullptr) silent.push_back(participant.name);
    }
    return Waiting(
        Reason::RESTORE_NEEDS_MEMBER,
        absl::StrCat("the restore cannot begin, because it needs ", Listing(untold),
                     " to run with the same flags",
                     silent.empty() ? "" : ". No answer comes from " + Listing(silent)),
        {adviser_.SpreadingRestoreFlags(untold),
         silent.empty() || !facts_.flags.helm_release.empty()
             ? Way()
             : adviser_.Restoring(absl::StrCat("To leave ", Listing(silent), " out of the list"),
                                  facts_.flags.restore.from, "the writes that the source lacks")});
  }

  Decision AwaitSource(const std::string& cause) const {
    return Waiting(
        Reason::RESTORE_LACKS_SOURCE, absl::StrCat(cause, " ", facts_.flags.restore.from),
        {adviser_.Restoring("If the right source is FILE", "FILE", "the writes that FILE lacks")});
  }

  std::vector<const ClusterView*> AllViews() const {
    std::vector<const ClusterView*> all = {&views_.own};
    for (const ClusterView& rival : views_.rivals) all.push_back(&rival);
    return all;
  }

  const Card* QuorumWithoutRestoreFlags() const {
    if (base::Planted("any-restore-evicts")) return nullptr;
    for (const ClusterView* view : AllViews()) {
      for (const IntroduceResponse* answer : view->answers) {
        const Card& card = answer->card();
        if (view->has_quorum && card.stage() != Card::RESTORES && HasMemberAt(card, self_.place()))
          return &card;
      }
    }
    std::set<uint64_t> taking_over;
    for (const auto& [name, address, answer] : answers_) {
      if (!answer.ok() || !TakesOver(*answer) || !HasMemberAt(answer->card(), self_.place()))
        continue;
      const Roster& roster = answer->card().roster();
      const RosterMember* const member = FindMember(roster, answer->answerer());
      if (member != nullptr && !member->is_learner()) taking_over.insert(member->id());
      if (taking_over.size() > CountVoters(roster) / 2) return &answer->card();
    }
    return nullptr;
  }

  // True if the log of `best` contains the log of `other`. A higher rank proves that only within
  // one cluster. Requires: `best` has the higher rank.
  static bool HasAllOf(const Participant& best, const Participant& other) {
    // An old copy of an only voter may have the higher term, because each start raises the term.
    const Roster& roster = best.card().roster();
    const bool is_older_copy = IsOnlyVoter(roster, best.card().member_id()) &&
                               roster.index() < other.card().roster().index();
    // A member that was restored from another file has stayed at its first entry.
    const auto& ours = best.offer().rank();
    const auto& theirs = other.offer().rank();
    const bool has_later_file = std::min(ours.size(), theirs.size()) > kRevision &&
                                theirs[kIndex] == 1 && theirs[kRevision] > ours[kRevision];
    return AreOneCluster(best.card(), other.card()) && !is_older_copy && !has_later_file;
  }

  // The members outside --initial-cluster, such as read replicas, whose cluster has no quorum any
  // more. Requires: all listed members answer.
  std::vector<const IntroduceResponse*> Unlisted() const {
    std::vector<const IntroduceResponse*> unlisted;
    for (const ClusterView* view : AllViews()) {
      if (view->has_quorum) continue;
      for (const IntroduceResponse* answer : view->answers) {
        // The name is not enough, because a listed member may have the same name on a new host.
        const auto is_same = [&](const Participant& participant) {
          return participant.name == answer->card().place().name() &&
                 participant.card().process() == answer->card().process();
        };
        if (std::ranges::none_of(participants_, is_same)) unlisted.push_back(answer);
      }
    }
    // Two kinds of members show no card: a member of release 0.3 that waits for a restore, and a
    // member that waits for a takeover.
    for (const auto& [name, address, answer] : answers_) {
      if (!answer.ok() || answer->card().process() != 0 || facts_.listed.contains(name)) continue;
      if (answer->has_restore_offer() ? answer->token_hash() == facts_.token_hash
                                      : TakesOver(*answer))
        unlisted.push_back(&*answer);
    }
    return unlisted;
  }

  // Before format 7, only a running member knows where its log ends.
  static bool ShowsPosition(const Card& card) {
    return card.stage() == Card::RUNS || card.trail().index() != 0;
  }

  static bool MayLackEntriesOf(const Participant& best, const Card& card) {
    if (!AreOneCluster(card, best.card()))
      return !store::HasReplaced(best.ancestry(), card.roster().ancestry());
    if (!ShowsPosition(card)) return true;
    const auto& rank = best.offer().rank();
    return rank.size() > kIndex &&
           (card.trail().term() > rank[kTerm] ||
            std::max(card.trail().index(), card.last_index()) > rank[kIndex]);
  }

  Decision AwaitUnlisted(const Participant& best, const std::string& member) const {
    std::string cause = absl::StrCat("it is your choice, because ", member,
                                     " is not listed and has other entries. ", DataOf(best.card()));
    std::vector<Way> ways = {
        adviser_.Keeping(best.card(), "the writes that only unlisted members had")};
    for (const IntroduceResponse* answer : Unlisted()) {
      const Card& card = answer->card();
      if (!MayLackEntriesOf(best, card) || card.data_dir().empty()) continue;
      absl::StrAppend(&cause, ", and ", DataOf(card));
      ways.insert(NewestFirst({&card, &best.card()}).front() == &card ? ways.begin() : ways.end(),
                  adviser_.Keeping(card, "the writes that only the other members had"));
    }
    return Waiting(Reason::UNLISTED_MEMBER_HAS_MORE, cause, ways);
  }

  // Stops the restore if data outside the listed members may be newer than `best`. A read replica
  // may have outlived the voters with the last writes. The objection is saved, so that it still
  // holds when the replica stops.
  std::optional<Decision> ObjectTo(const Participant& best) const {
    const std::vector<uint64_t> aside =
        facts_.source ? (*facts_.source)->rank_aside : std::vector<uint64_t>();
    if (!aside.empty() && !std::ranges::equal(aside, best.offer().rank(), std::less_equal())) {
      return Waiting(
          Reason::RESTORE_NEEDS_CHOICE,
          absl::StrCat("it is your choice, because this member has other data, which may "
                       "have later entries: ",
                       own_.restore_offer().text(), ". ", DataOf(best.card())),
          {adviser_.Keeping(best.card(), "the writes that only the other data had"),
           adviser_.Restoring("To keep the other data, in the folder FILE", "FILE",
                              "the writes that only " + best.name + " had")});
    }
    const Notes::Objection& noted = facts_.directory.notes.objection();
    const std::string& order = best.offer().order();
    if (noted.order() == order) return AwaitUnlisted(best, noted.member());
    for (const IntroduceResponse* answer : Unlisted()) {
      if (!MayLackEntriesOf(best, answer->card())) continue;
      const Place& place = answer->card().place();
      if (answer->card().stage() == Card::STARTS && !ShowsPosition(answer->card()))
        return AwaitUnlisted(best, place.name());
      Decision decision = Recording(facts_);
      decision.notes.mutable_objection()->set_order(order);
      decision.notes.mutable_objection()->set_member(
          absl::StrCat(place.name(), " at ", absl::StrJoin(place.peer_urls(), ",")));
      return decision;
    }
    return std::nullopt;
  }

  // A host whose disk was rolled back writes newer backups with older data. So within one
  // incarnation, the revision counts before the time.
  static bool IsBetter(const RestoreOffer& a, const RestoreOffer& b) {
    if (a.ancestry().id() != 0 && a.ancestry().id() == b.ancestry().id() &&
        *a.rank().rbegin() != *b.rank().rbegin())
      return *a.rank().rbegin() > *b.rank().rbegin();
    return std::ranges::lexicographical_compare(b.rank(), a.rank());
  }

  // Chooses the member with the best source. The terms of two incarnations cannot be compared, so
  // the operator must choose unless one has replaced the other.
  Decision Choose() const {
    const bool compares_members = facts_.flags.restore.from == "members";
    const Participant* best = nullptr;
    std::vector<const Participant*> candidates;
    for (const Participant& participant : participants_) {
      const auto replaces = [&](const Participant& other) {
        return !other.offer().rank().empty() &&
               store::HasReplaced(other.ancestry(), participant.ancestry());
      };
      if (participant.offer().rank().empty()) continue;
      if (compares_members && std::ranges::any_of(participants_, replaces)) continue;
      candidates.push_back(&participant);
      if (best == nullptr || IsBetter(participant.offer(), best->offer())) best = &participant;
    }
    if (best == nullptr) return AwaitSource("no member has the source");
    const auto is_behind = [&](const Participant* other) {
      return other == best || HasAllOf(*best, *other);
    };
    if (compares_members && !std::ranges::all_of(candidates, is_behind)) {
      return AwaitChoice("it is your choice, because the data is of different clusters",
                         candidates);
    }
    if (auto decision = compares_members ? ObjectTo(*best) : std::nullopt)
      return *std::move(decision);
    const auto has_other_backup = [&chosen = best->offer().ancestry()](const Participant* other) {
      const Ancestry& ancestry = other->offer().ancestry();
      return ancestry.id() != 0 && ancestry.id() != chosen.id() &&
             !store::HasReplaced(chosen, ancestry);
    };
    if (std::ranges::any_of(candidates, has_other_backup)) {
      return Waiting(Reason::RESTORE_NEEDS_CHOICE,
                     "it is your choice, because the backups are of different clusters",
                     {adviser_.Restoring("If the right backup is FILE", "FILE",
                                         "the writes that FILE lacks")});
    }
    if (best->answer == &own_) return Lead();
    return facts_.staged ? Decision{Action::kUnstage} : Consent(*best);
  }

  Decision Consent(const Participant& leader) const {
    const uint64_t attempt = leader.offer().attempt();
    if (attempt == 0 || attempt == own_.restore_offer().consent())
      return AwaitStep(leader.name + " restores the source");
    Decision decision = Recording(facts_);
    datum::start::Consent* const consent = decision.notes.mutable_consent();
    if (!HasConsented(facts_, facts_.flags.restore.id))
      consent->add_restore_ids(facts_.flags.restore.id);
    consent->clear_parties();
    consent->set_attempt(attempt);
    for (const auto& [name, urls] : facts_.listed) *consent->add_parties() = PlaceOf(name, urls);
    decision.event = "restore consented id=" + facts_.flags.restore.id;
    decision.why = absl::StrCat(leader.name, " has read ", leader.offer().text());
    return decision;
  }

  // True if the restore may mark this incarnation as replaced: by each roster, its unlisted voters
  // are no quorum.
  bool EndsIncarnation(const Ancestry& ancestry) const {
    const auto is_outside = [&](const RosterMember& member) {
      return std::ranges::none_of(participants_, [&](const Participant& participant) {
        return IsAt(member.name(), member.peer_urls(), participant.card().place());
      });
    };
    return std::ranges::all_of(participants_, [&](const Participant& participant) {
      const Roster& roster = participant.card().roster();
      int margin = 0;
      for (const RosterMember& member : roster.members()) {
        // A learner that awaits promotion counts as a voter, because the roster may be outdated.
        if (is_outside(member) && (!member.is_learner() || member.votes_when_ready())) --margin;
        if (!is_outside(member) && !member.is_learner()) ++margin;
      }
      return participant.ancestry().id() != ancestry.id() || margin >= 0;
    });
  }

  int64_t HighestOfUnlisted() const {
    int64_t highest = facts_.staged ? facts_.staged->plan.known.highest_revision() : 0;
    for (const IntroduceResponse* answer : Unlisted()) {
      // Release 0.3 shows only its last index, and an entry makes one revision at most.
      const auto& rank = answer->restore_offer().rank();
      if (answer->card().process() == 0 && rank.size() > kIndex)
        highest = std::max(highest, std::max(answer->restored_revision(), self_.revision()) +
                                        static_cast<int64_t>(rank[kIndex]));
      highest = std::max({highest, answer->card().revision(), answer->card().trail().revision(),
                          answer->restored_revision()});
    }
    // A member that has set its data aside still shows the revision that it had.
    for (const auto& [name, address, answer] : answers_) {
      if (answer.ok() && answer->card().member_id() == 0 && BelongTogether(self_, answer->card()))
        highest = std::max(highest, answer->card().revision());
    }
    return highest;
  }

  RestorePlan Plan() const {
    RestorePlan plan;
    plan.known.set_origin(Ancestry::RESTORED);
    plan.known.set_highest_revision(HighestOfUnlisted());
    if (participants_.size() > 1) plan.known.set_voters_awaited(participants_.size() / 2 + 1);
    for (const Participant& participant : participants_) {
      Ancestry known = participant.ancestry();
      if (known.id() != 0 && EndsIncarnation(known)) known.add_replaced(known.id());
      if (!base::Planted("bump-from-the-source")) {
        known.set_highest_revision(
            std::max({known.highest_revision(), participant.card().revision(),
                      participant.answer->restored_revision()}));
      }
      store::LearnFrom(known, &plan.known);
      if (participant.answer->cluster_id() != 0)
        plan.cluster_ids.insert(participant.answer->cluster_id());
    }
    plan.known.add_restore_ids(facts_.flags.restore.id);
    return plan;
  }

  Decision Lead() const {
    const std::string& id = facts_.flags.restore.id;
    const std::string& source = own_.restore_offer().text();
    RestorePlan plan = Plan();
    if (!facts_.staged) {
      return {.action = Action::kStage,
              .event = "restore staged id=" + id,
              .why = "all listed members were told, and the best source is " + source,
              .plan = std::move(plan)};
    }
    // The staged data is outdated if members have served again since the plan was made.
    if (plan.known.SerializeAsString() != facts_.staged->plan.known.SerializeAsString())
      return {Action::kUnstage};
    // An empty directory has no roster, so this member learns of a read replica only when that
    // calls.
    if (auto decision = ListenBeforeServingAlone(facts_)) return *std::move(decision);
    std::set<std::string> earlier;
    for (const Participant& participant : participants_) {
      if (participant.answer != &own_ && participant.offer().consent() != facts_.staged->attempt) {
        return AwaitStep(
            participant.name + " has not consented yet",
            participant.card().process() == 0 ? "give all members this release" : "wait");
      }
      earlier.insert(participant.answer->restore_ids().begin(),
                     participant.answer->restore_ids().end());
    }
    Decision decision = {
        .action = Action::kCommit,
        .event = absl::StrCat("cluster restored id=", id, " revision=", facts_.staged->revision),
        .why = "all listed members have consented to " + source,
        .label = "before-" + id};
    decision.identity.set_cluster_token(facts_.flags.initial_cluster_token);
    decision.identity.mutable_restore_ids()->Assign(earlier.begin(), earlier.end());
    decision.identity.add_restore_ids(id);
    decision.identity.set_restored_revision(
        std::max(facts_.staged->revision, plan.known.highest_revision()));
    return decision;
  }

  const Facts& facts_;
  const Answers& answers_;
  const Card& self_;
  const ClusterViews& views_;
  const IntroduceResponse own_;
  const Adviser adviser_;
  // The listed members, including this member, sorted by name.
  std::vector<Participant> participants_;
};

}  // namespace

Decision DecideAgreement(const Facts& facts, const Answers& answers, const Card& self,
                         const ClusterViews& views) {
  return Agreement(facts, answers, self, views).Run();
}

const IntroduceResponse* AnswerOf(const std::string& name, const std::vector<std::string>& urls,
                                  const Answers& answers) {
  for (const auto& [asked, address, answer] : answers) {
    // A copy and its original have the same name, and call each other.
    if (answer.ok() && answer->card().place().name() == name && HasAddress(urls, address))
      return &*answer;
  }
  return nullptr;
}

bool HasConsented(const Facts& facts, const std::string& restore_id) {
  return std::ranges::contains(facts.directory.notes.consent().restore_ids(), restore_id);
}

bool IsRestartedLast(const Facts& facts) {
  return facts.listed.empty() || facts.listed.begin()->first == facts.flags.name;
}

}  // namespace server::start
