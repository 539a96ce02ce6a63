// SPDX-License-Identifier: Apache-2.0

#include "server/start/restore_rules.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/canary.h"
#include "server/start/advice.h"
#include "server/start/agreement.h"
#include "server/start/cards.h"
#include "server/start/cluster_views.h"
#include "server/start/member_rules.h"

namespace server::start {
namespace {

// Records the restore id as used, without restoring.
Decision Ignoring(const Facts& facts, std::string why) {
  Decision decision = Recording(facts);
  decision.notes.mutable_roster()->mutable_ancestry()->add_restore_ids(facts.flags.restore.id);
  decision.notes.set_ignored_restore(true);
  if (!facts.directory.has_member()) {
    decision.identity.set_heard_living_cluster(true);
    decision.identity.set_cluster_token(facts.flags.initial_cluster_token);
  }
  decision.event = "flag ignored flag=--restore-id";
  decision.why = std::move(why);
  decision.help = "another restore needs a new --restore-id";
  return decision;
}

// True if `datumctl snapshot restore` has just made this directory. The restore flags are then left
// over, and must not replace the data. The exception is a restore from members that spreads this
// data to more members.
bool IsRestoredByHand(const Facts& facts) {
  const Directory& directory = facts.directory;
  const std::string& from = facts.flags.restore.from;
  const bool spreads = (from == "members" || from.starts_with("member:")) &&
                       std::ssize(facts.listed) > facts.roster().members_size();
  return directory.is_unused && directory.identity.restore_ids().empty() &&
         !directory.notes.ignored_restore() && !directory.notes.has_rival() && !spreads;
}

bool HasParticipant(const Card& card, const datum::start::Consent& consent) {
  return std::ranges::any_of(consent.parties(), [&](const Place& participant) {
    return IsAt(participant.name(), participant.peer_urls(), card.place()) ||
           HasMemberAt(card, participant);
  });
}

// Joins the cluster that the restore has made, if the restore was meant for this data.
std::optional<Decision> JoinRestored(const Facts& facts, const ClusterViews& views,
                                     const std::string& id) {
  const Ancestry& own = facts.roster().ancestry();
  const bool has_consented = HasConsented(facts, id);
  const Card self = CardOf(facts);
  // True if this member's own cluster still has a quorum that needs it. The original of a copied
  // directory does not need the copy.
  const bool is_needed =
      views.own.has_quorum &&
      (!has_consented || std::ranges::any_of(views.own.answers, [&](const auto* answer) {
        return HasMemberAt(answer->card(), self.place());
      }));
  for (const ClusterView& rival : views.rivals) {
    for (const IntroduceResponse* answer : rival.answers) {
      if (!std::ranges::contains(answer->restore_ids(), id)) continue;
      if (!IsRegisteredHere(answer->card()) && !Lists(self, answer->card().place())) continue;
      const Ancestry& restored = answer->card().roster().ancestry();
      const bool is_meant = has_consented || own.id() == 0 || store::HasReplaced(restored, own) ||
                            store::DescendsFrom(restored, own);
      // The restore id alone proves nothing, because a copy's original may have used the same id.
      // The consent counts too, because --initial-cluster may have changed since.
      const bool is_tied = CanJoin(self, answer->card()) ||
                           HasParticipant(answer->card(), facts.directory.notes.consent());
      if (!is_meant || !is_tied || is_needed || answer->card().stage() == Card::YIELDS) continue;
      Decision decision = Rejoining(facts, *answer, "before-" + id, "the cluster was restored");
      if (has_consented) decision.identity.set_consented_to(id);
      return decision;
    }
  }
  return std::nullopt;
}

// The member has consented, and its restore flags are gone. It may serve its old data only when
// each participant shows that the restore has not happened. A silent participant may have completed
// it.
Decision DecideCancellation(const Facts& facts, const Answers& answers, const ClusterViews& views) {
  const datum::start::Consent& consent = facts.directory.notes.consent();
  for (const std::string& id : consent.restore_ids()) {
    if (auto decision = JoinRestored(facts, views, id)) return *std::move(decision);
  }
  const std::string ids = absl::StrJoin(consent.restore_ids(), ",");
  for (const Place& participant : consent.parties()) {
    if (participant.name() == facts.flags.name || views.own.has_leader) continue;
    // The participant may have moved since the consent.
    const std::vector<std::string> urls =
        facts.listed.contains(participant.name())
            ? facts.listed.at(participant.name())
            : std::vector(participant.peer_urls().begin(), participant.peer_urls().end());
    const IntroduceResponse* const answer = AnswerOf(participant.name(), urls, answers);
    if (answer != nullptr && answer->restore_offer().attempt() != consent.attempt()) continue;
    if (base::Planted("consent-forgotten")) continue;
    const Adviser adviser(facts);
    std::vector<Way> ways = adviser.Recovering();
    const bool still_restores = answer != nullptr;
    ways.insert(ways.begin(),
                WayOf(absl::StrCat("If ", participant.name(), " can run"),
                      {still_restores ? StepOf({participant.name()}, Step::START_WITHOUT,
                                               {"--restore-id", "--restore-from"})
                                      : StepOf({participant.name()}, Step::START)}));
    Decision decision =
        Waiting("waiting to cancel the restore id=" + ids, Reason::CANCELLATION_NEEDS_MEMBER,
                absl::StrCat("this member has consented, and ", participant.name(),
                             " may have completed the restore"),
                ways);
    decision.waits_for_restarts = !IsRestartedLast(facts);
    return decision;
  }
  Decision decision = Recording(facts);
  decision.notes.clear_consent();
  decision.event = "restore cancelled id=" + ids;
  decision.why = "no member has completed it";
  return decision;
}

// The restore id was used before, but not for the data in this directory.
Decision DecideUsedName(const Facts& facts, const Answers& answers, const ClusterViews& views) {
  const bool all_answer = std::ranges::all_of(facts.listed, [&](const auto& listed) {
    return listed.first == facts.flags.name ||
           AnswerOf(listed.first, listed.second, answers) != nullptr;
  });
  if (facts.directory.has_member() ? all_answer || views.own.has_leader : !views.rivals.empty())
    return Ignoring(facts, "this restore was done before");
  const Adviser adviser(facts);
  return Waiting("waiting to restore id=" + facts.flags.restore.id, Reason::RESTORE_DONE_BEFORE,
                 "this restore was done before, and the cluster may have newer data since",
                 {adviser.StartingSilent(),
                  adviser.Restoring("To restore the same source again", facts.flags.restore.from,
                                    "all writes since that source"),
                  adviser.Cancelling()});
}

Decision DecideOrder(const Facts& facts, const Answers& answers, const Card& self,
                     const ClusterViews& views) {
  const std::string& id = facts.flags.restore.id;
  const auto remembers = [&](const ClusterView& view) {
    return std::ranges::any_of(view.answers, [&](const IntroduceResponse* answer) {
      return store::HasRestore(answer->card().roster().ancestry(), id) &&
             !IsCopyBeside(self, answer->card());
    });
  };
  if (remembers(views.own)) return Ignoring(facts, "the cluster has used this name");
  if (auto decision = JoinRestored(facts, views, id)) return *std::move(decision);
  // After a consent, the traces are skipped: the running restore may have left them since the last
  // answers.
  if (!HasConsented(facts, id)) {
    if (std::ranges::any_of(views.rivals, remembers)) return DecideUsedName(facts, answers, views);
    if (!facts.backups) return {Action::kReadBackups};
    if (!facts.archive) return {Action::kReadArchive};
    if (facts.backups->has_restore || facts.archive->has_restore)
      return DecideUsedName(facts, answers, views);
    absl::Status read = facts.backups->read;
    // An unreadable archive matters only if no member has data, because such a member would
    // remember the restore id.
    if (!facts.directory.has_member() && views.rivals.empty()) read.Update(facts.archive->read);
    if (!read.ok()) {
      return WaitingForTraces(
          facts, "waiting to restore id=" + id,
          absl::StrCat("this restore may have been done before: ", read.message()));
    }
  }
  if (!facts.source) return {Action::kFindSource};
  return DecideAgreement(facts, answers, self, views);
}

}  // namespace

std::optional<Decision> DecideRestore(const Facts& facts) {
  const bool has_order = HasPendingRestore(facts);
  if (!has_order && facts.staged) return Decision{Action::kUnstage};
  if (!has_order && !facts.directory.notes.has_consent()) return std::nullopt;
  if (has_order && IsRestoredByHand(facts) && !base::Planted("old-flags-undo-runbook"))
    return Ignoring(facts, "datumctl has just made this directory");
  if (!facts.answers) return Decision{Action::kLook};
  const Card self = CardOf(facts);
  const ClusterViews views(self, *facts.answers);
  return has_order ? DecideOrder(facts, *facts.answers, self, views)
                   : DecideCancellation(facts, *facts.answers, views);
}

}  // namespace server::start
